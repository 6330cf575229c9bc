// A replicated counter on hashicorp/raft with raft-wal and default settings. It speaks the line protocol that
// ../counter-cluster.ts describes.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

type command struct {
	Add int64  `json:"add"`
	Pad string `json:"pad"`
}

// The size of a command without its padding.
const commandOverhead = len(`{"add":1,"pad":""}`)

type counter struct{ total atomic.Int64 }

func (c *counter) Apply(log *raft.Log) any {
	var it command
	must(json.Unmarshal(log.Data, &it))
	return c.total.Add(it.Add)
}

func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return snapshot(c.total.Load()), nil }

func (c *counter) Restore(reader io.ReadCloser) error {
	var total int64
	err := json.NewDecoder(reader).Decode(&total)
	c.total.Store(total)
	return err
}

type snapshot int64

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	must(json.NewEncoder(sink).Encode(int64(s)))
	return sink.Close()
}

func (snapshot) Release() {}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

type options struct {
	ID        string
	Directory string
	Addresses map[string]string
}

func start(o options, machine *counter) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(o.ID)
	config.Logger = hclog.NewNullLogger()
	config.BatchApplyCh = true
	must(os.MkdirAll(o.Directory, 0o700))
	store, err := wal.Open(o.Directory, wal.WithLogger(config.Logger))
	must(err)
	cache, err := raft.NewLogCache(512, store) // as Consul and Nomad do
	must(err)
	snapshots, err := raft.NewFileSnapshotStore(o.Directory, 2, io.Discard)
	must(err)
	transport, err := raft.NewTCPTransport(o.Addresses[o.ID], nil, 3, 10*time.Second, io.Discard)
	must(err)
	node, err := raft.NewRaft(config, machine, cache, store, snapshots, transport)
	must(err)
	var servers []raft.Server
	for _, id := range []string{"a", "b", "c"} {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(o.Addresses[id])})
	}
	must(node.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
	return node
}

type request struct {
	Kind               string
	Callers, Ms, Bytes int
}

// Calls an operation in a closed loop.
func measure(r request, operation func() error) map[string]any {
	begin := time.Now()
	end := begin.Add(time.Duration(r.Ms) * time.Millisecond)
	latencies := make([][]float64, r.Callers)
	var errors atomic.Int64
	var callers sync.WaitGroup
	for caller := range r.Callers {
		callers.Go(func() {
			for at := time.Now(); at.Before(end); at = time.Now() {
				if operation() == nil {
					latencies[caller] = append(latencies[caller], time.Since(at).Seconds()*1000)
				} else {
					errors.Add(1)
				}
			}
		})
	}
	callers.Wait()
	seconds := time.Since(begin).Seconds()
	all := slices.Concat(latencies...)
	slices.Sort(all)
	count := len(all)
	return map[string]any{"count": count, "seconds": seconds, "p99Ms": append(all, 0)[count*99/100], "errors": errors.Load()}
}

func main() {
	var o options
	must(json.Unmarshal([]byte(os.Args[1]), &o))
	machine := &counter{}
	node := start(o, machine)
	out := json.NewEncoder(os.Stdout)
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var r request
		must(json.Unmarshal(in.Bytes(), &r))
		switch r.Kind {
		case "status":
			must(out.Encode(map[string]any{"isLeader": node.State() == raft.Leader, "total": machine.total.Load()}))
		case "write":
			pad := strings.Repeat("x", r.Bytes-commandOverhead)
			must(out.Encode(measure(r, func() error {
				data, _ := json.Marshal(command{1, pad})
				return node.Apply(data, 5*time.Second).Error()
			})))
		case "read":
			// As Consul's consistent reads: the leader has applied a command of its term, and confirms that it still leads.
			must(out.Encode(measure(r, func() error {
				err := node.VerifyLeader().Error()
				machine.total.Load()
				return err
			})))
		}
	}
}
