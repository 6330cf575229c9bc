package main

import (
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// See Round in store-load.ts.
type round struct {
	WaitsMs   []float64       `json:"waitsMs,omitempty"`
	Failures  []string        `json:"failures,omitempty"`
	ElapsedMs float64         `json:"elapsedMs"`
	Overload  *overloadResult `json:"overload,omitempty"`
}

func duration(ms int) time.Duration { return time.Duration(ms) * time.Millisecond }

func msSince(start time.Time) float64 { return 1000 * time.Since(start).Seconds() }

func (s *store) connectionOf(client int) *clientv3.Client {
	return s.connections[client%connectionCount]
}

// repeat lets each client repeat an operation for some time. At a fixed rate, a wait counts from when the
// operation was due. So a stall also counts for the operations that it delays.
func (s *store) repeat(o order, operation func(c *clientv3.Client, client int) error) (r round) {
	var results sync.Mutex
	var clients sync.WaitGroup
	start := time.Now()
	for client := range o.Clients {
		clients.Go(func() {
			for turn := client; ; turn += o.Clients {
				due := time.Now()
				if o.PerSecond > 0 {
					due = start.Add(time.Duration(turn) * time.Second / time.Duration(o.PerSecond))
				}
				if due.Sub(start) >= duration(o.Ms) {
					return
				}
				time.Sleep(time.Until(due))
				err := operation(s.connectionOf(client), client)
				waitMs := msSince(due)
				results.Lock()
				if err == nil {
					r.WaitsMs = append(r.WaitsMs, waitMs)
				} else {
					r.Failures = append(r.Failures, err.Error())
				}
				results.Unlock()
			}
		})
	}
	clients.Wait()
	r.ElapsedMs = msSince(start)
	return r
}
