package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	pageKeys     = 500
	leaseSeconds = 300
	// A put of this key ends the watchers.
	lastKey = prefix + "last"
)

// getFrom reads a key that exists, or a page that begins with it.
func getFrom(c *clientv3.Client, key string, options ...clientv3.OpOption) error {
	answer, err := c.Get(ctx, key, options...)
	if err != nil {
		return err
	}
	if kvs := answer.Kvs; len(kvs) == 0 || len(kvs) != min(int(answer.Count), pageKeys) || string(kvs[0].Key) != key {
		log.Fatalf("the answer for %s is wrong", key)
	}
	return nil
}

func (s *store) config(o order) round {
	return s.repeat(o, func(c *clientv3.Client, _ int) error {
		if rand.Float64() < 0.25 {
			return errorOf(c.Put(ctx, s.anyKey(), s.value(o)))
		}
		return getFrom(c, s.anyKey())
	})
}

// updateObject writes as Kubernetes does: only if the key has the known revision, or else again.
func updateObject(c *clientv3.Client, stored *storedKey, value string) error {
	isKnown := clientv3.Compare(clientv3.ModRevision(stored.key), "=", stored.revision)
	answer, err := c.Txn(ctx).If(isKnown).Then(clientv3.OpPut(stored.key, value)).Else(clientv3.OpGet(stored.key)).Commit()
	if err != nil {
		return err
	}
	if answer.Succeeded {
		stored.revision = answer.Header.Revision
		return nil
	}
	// An earlier update has failed, but has taken effect.
	found := answer.Responses[0].GetResponseRange().Kvs
	if len(found) == 0 || found[0].ModRevision <= stored.revision {
		log.Fatalf("%s has lost a write", stored.key)
	}
	stored.revision = found[0].ModRevision
	return updateObject(c, stored, value)
}

// countUpdates counts the events with a previous value, up to the last key.
func countUpdates(watch clientv3.WatchChan) (count int) {
	for answer := range watch {
		check(answer.Err())
		for _, event := range answer.Events {
			if string(event.Kv.Key) == lastKey {
				return count
			}
			if event.PrevKv != nil {
				count++
			}
		}
	}
	return count
}

// A round of update lasts until a watcher at each member has all its events. A compaction follows.
func (s *store) update(o order) round {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	counts := make(chan int)
	for _, c := range s.connections[:s.members] {
		watch := c.Watch(watching, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
		go func() { counts <- countUpdates(watch) }()
	}
	start, share := time.Now(), len(s.keys)/o.Clients
	r := s.repeat(o, func(c *clientv3.Client, client int) error {
		return updateObject(c, &s.keys[client*share+rand.IntN(share)], s.value(o))
	})
	must(s.root.Put(ctx, lastKey, ""))
	for range s.members {
		if <-counts < len(r.WaitsMs) {
			log.Fatal("a watcher has missed events")
		}
	}
	r.ElapsedMs = msSince(start)
	s.compact()
	return r
}

func (s *store) list(o order) round {
	return s.repeat(o, func(c *clientv3.Client, _ int) error {
		key := s.anyKey()
		scope := []string{prefix, key[:len(namespace(0))]}[rand.IntN(2)]
		return getFrom(c, key, clientv3.WithRange(clientv3.GetPrefixRangeEnd(scope)), clientv3.WithLimit(pageKeys))
	})
}

func (s *store) read(o order) round {
	return s.repeat(o, func(c *clientv3.Client, _ int) error { return getFrom(c, s.anyKey()) })
}

func (s *store) register(o order) round {
	return s.repeat(o, func(c *clientv3.Client, client int) error {
		service := fmt.Sprintf("%sservice-%d/", namespace(0), client/5)
		lease, err := c.Grant(ctx, leaseSeconds)
		if err != nil {
			return err
		}
		return errors.Join(
			errorOf(c.Put(ctx, fmt.Sprint(service, lease.ID), s.value(o), clientv3.WithLease(lease.ID))),
			errorOf(c.KeepAliveOnce(ctx, lease.ID)),
			errorOf(c.Get(ctx, service, clientv3.WithPrefix())),
			errorOf(c.Revoke(ctx, lease.ID)),
		)
	})
}

func (s *store) lock(o order) round {
	locks := make([]*concurrency.Mutex, o.Clients)
	for client := range locks {
		session := must(concurrency.NewSession(s.connectionOf(client), concurrency.WithTTL(leaseSeconds)))
		defer session.Close()
		locks[client] = concurrency.NewMutex(session, fmt.Sprintf("%slock-%d", namespace(0), client/4))
	}
	return s.repeat(o, func(_ *clientv3.Client, client int) error {
		if err := locks[client].Lock(ctx); err != nil {
			return err
		}
		return locks[client].Unlock(ctx)
	})
}

func (s *store) blob(o order) round {
	defer s.compact()
	return s.repeat(o, func(c *clientv3.Client, _ int) error {
		return errorOf(c.Put(ctx, fmt.Sprintf("%srelease-%d", namespace(0), rand.IntN(400)), s.value(o)))
	})
}
