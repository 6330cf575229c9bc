// Command handshake does TLS handshakes with the code of etcd and etcdctl, on Unix sockets.
//
// Each line of its input is a command in JSON. It answers with a line, which is "ok" or an error.
package main

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

type order struct {
	// Verb is "listen" or "call".
	Verb, Path, Host   string
	Cert, Key, CA, CRL string
}

const greeting = "welcome"

var listener net.Listener

// listen sends a greeting to each accepted client, until the next listen command.
func listen(path string, files transport.TLSInfo) error {
	if listener != nil {
		listener.Close()
	}
	os.Remove(path)
	plain, err := net.Listen("unix", path)
	if err != nil {
		return err
	}
	listener = plain
	secure, err := transport.NewTLSListener(plain, &files)
	if err != nil {
		return err
	}
	go func() {
		for {
			caller, err := secure.Accept()
			if err != nil {
				return
			}
			io.WriteString(caller, greeting)
			caller.Close()
		}
	}()
	return nil
}

// call dials and waits for the server's greeting. A completed handshake proves too little, because a TLS 1.3 client
// finishes it before the server has verified the client certificate.
func call(path string, files transport.TLSInfo) error {
	config, err := files.ClientConfig()
	if err != nil {
		return err
	}
	server, err := tls.Dial("unix", path, config)
	if err != nil {
		return err
	}
	defer server.Close()
	_, err = io.ReadFull(server, make([]byte, len(greeting)))
	return err
}

func main() {
	verbs := map[string]func(string, transport.TLSInfo) error{"listen": listen, "call": call}
	for input := json.NewDecoder(os.Stdin); ; {
		var it order
		if input.Decode(&it) != nil {
			return
		}
		files := transport.TLSInfo{
			CertFile: it.Cert, KeyFile: it.Key, TrustedCAFile: it.CA, CRLFile: it.CRL, ServerName: it.Host,
		}
		if err := verbs[it.Verb](it.Path, files); err != nil {
			fmt.Printf("%q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
}
