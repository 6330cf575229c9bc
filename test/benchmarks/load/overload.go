package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	bystanderLeaseSeconds = 3
	maxRecovery           = 30 * time.Second
)

// See Overload in store-load.ts.
type overloadResult struct {
	Goodput    float64 `json:"goodput"`
	Rejected   int     `json:"rejected"`
	Elections  uint64  `json:"elections"`
	RecoveryMs float64 `json:"recoveryMs"`
}

type request func(context.Context, *clientv3.Client) error

func (s *store) putFlood(o order) round {
	return s.overload(o, func(ctx context.Context, c *clientv3.Client) error {
		return errorOf(c.Put(ctx, s.anyKey(), s.value(o)))
	})
}

func (s *store) listFlood(o order) round {
	return s.overload(o, func(ctx context.Context, c *clientv3.Client) error {
		return errorOf(c.Get(ctx, prefix, clientv3.WithPrefix()))
	})
}

// In watchFlood, a request is a put, and ends when all watches have its event. A late event is still useful, so the
// goodput counts all events that arrive during the round.
func (s *store) watchFlood(o order) round {
	type delivery struct {
		count atomic.Int64
		done  chan struct{}
	}
	var deliveries sync.Map
	var events atomic.Int64
	watching, stop := context.WithCancel(ctx)
	defer stop()
	for at := range o.Watches {
		watch := s.connectionOf(at).Watch(watching, prefix, clientv3.WithPrefix())
		go func() {
			for answer := range watch {
				events.Add(int64(len(answer.Events)))
				for _, event := range answer.Events {
					found, ok := deliveries.Load(string(event.Kv.Key))
					if ok && found.(*delivery).count.Add(1) == int64(o.Watches) {
						close(found.(*delivery).done)
					}
				}
			}
		}()
	}
	inRound := make(chan int64)
	time.AfterFunc(duration(o.Ms), func() { inRound <- events.Load() })
	r := s.overload(o, func(ctx context.Context, c *clientv3.Client) error {
		key, awaited := fmt.Sprint(prefix, rand.Uint64()), &delivery{done: make(chan struct{})}
		deliveries.Store(key, awaited)
		defer deliveries.Delete(key)
		if _, err := c.Put(ctx, key, s.value(o)); err != nil {
			return err
		}
		select {
		case <-awaited.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	r.Overload.Goodput = float64(<-inRound) / float64(o.Watches) / duration(o.Ms).Seconds()
	return r
}

// overload sends requests with a timeout, and then times the recovery.
func (s *store) overload(o order, send request) round {
	term := s.term()
	attempt := func(c *clientv3.Client, _ int) error {
		limited, cancel := context.WithTimeout(ctx, duration(o.TimeoutMs))
		defer cancel()
		return send(limited, c)
	}
	r := s.repeat(o, attempt)
	result := &overloadResult{Goodput: 1000 * float64(len(r.WaitsMs)) / r.ElapsedMs}
	stopped := time.Now()
	for _, c := range s.connections[:s.members] {
		for attempt(c, 0) != nil && time.Since(stopped) < maxRecovery {
		}
	}
	result.RecoveryMs = msSince(stopped)
	for _, failure := range r.Failures {
		if strings.Contains(failure, "too many requests") {
			result.Rejected++
		}
	}
	result.Elections = s.term() - term
	r.Overload = result
	return r
}

func (s *store) term() uint64 {
	return must(s.root.Status(ctx, s.root.Endpoints()[0])).RaftTerm
}

// keepLeases keeps a lease alive at each member. Each lost lease is a failure.
func (s *store) keepLeases(o order) (r round) {
	keeping, stop := context.WithTimeout(ctx, duration(o.Ms))
	defer stop()
	isLost := make(chan bool)
	for _, c := range s.connections[:s.members] {
		renewals := must(c.KeepAlive(keeping, must(c.Grant(ctx, bystanderLeaseSeconds)).ID))
		go func() {
			for range renewals {
			}
			isLost <- keeping.Err() == nil
		}()
	}
	for range s.members {
		if <-isLost {
			r.Failures = append(r.Failures, "lease lost")
		}
	}
	return r
}
