// Command load puts the workloads of store-workloads.ts, overload.ts and bulk.ts on a cluster, with etcd's own client.
//
//	load [-tls DIRECTORY] URL...
//
// Each line of input is an order in JSON, and each line of output its result. A wrong answer of the store ends
// the program.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	connectionCount = 12
	user            = "app"
)

// See Order in store-load.ts.
type order struct {
	Name, Path                   string
	Seed                         uint64
	Keys, Clients, PerSecond, Ms int
	TimeoutMs, Watches           int
	Sizes                        [2]float64
}

// A store is a cluster, and the keys that were written to it.
type store struct {
	members int
	// Only root may compact.
	root        *clientv3.Client
	connections []*clientv3.Client
	text        string
	keys        []storedKey
}

var ctx = context.Background()

func main() {
	certificates := flag.String("tls", "", "directory with cert.pem and key.pem; also enables users")
	flag.Parse()
	s := open(flag.Args(), *certificates)
	actions := map[string]func(order) round{
		"fill": s.fill, "empty": s.empty,
		"config": s.config, "steady": s.update, "update": s.update, "list": s.list,
		"read": s.read, "register": s.register, "lock": s.lock, "blob": s.blob,
		"puts": s.putFlood, "lists": s.listFlood, "watches": s.watchFlood, "leases": s.keepLeases,
		"backup": s.backup, "catch-up": s.catchUp, "delete-ranges": s.deleteRanges,
		"list-pages": s.listPages, "list-old": s.listOld, "count-old": s.countOld,
	}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var o order
		check(input.Decode(&o))
		check(json.NewEncoder(os.Stdout).Encode(actions[o.Name](o)))
	}
}

func open(urls []string, certificates string) *store {
	connect := func(turn int, name string) *clientv3.Client {
		config := clientv3.Config{Endpoints: []string{urls[turn%len(urls)]}, Logger: zap.NewNop()}
		if certificates != "" {
			cert, key := filepath.Join(certificates, "cert.pem"), filepath.Join(certificates, "key.pem")
			config.TLS = must(transport.TLSInfo{CertFile: cert, KeyFile: key, TrustedCAFile: cert}.ClientConfig())
			config.Username, config.Password = name, name
		}
		return must(clientv3.New(config))
	}
	if certificates != "" {
		enableUsers(connect(0, ""))
	}
	s := &store{members: len(urls), root: connect(0, "root")}
	for turn := range connectionCount {
		s.connections = append(s.connections, connect(turn, user))
	}
	return s
}

// enableUsers adds root, and a user who may only read and write below the prefix.
func enableUsers(c *clientv3.Client) {
	defer c.Close()
	for _, name := range []string{"root", user} {
		must(c.UserAdd(ctx, name, name))
		must(c.RoleAdd(ctx, name))
		must(c.UserGrantRole(ctx, name, name))
	}
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	must(c.RoleGrantPermission(ctx, user, prefix, clientv3.GetPrefixRangeEnd(prefix), readWrite))
	must(c.AuthEnable(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}

func errorOf(_ any, err error) error { return err }
