package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	prefix     = "/registry/pods/"
	namespaces = 40
	// Values are cut from one text. It is long, so that neighbouring values rarely overlap.
	textBytes = 1 << 23
)

// Recurring field names between random ids compress about as Kubernetes' objects do.
var fieldNames = strings.Fields("annotations spec ownerReferences uid Ready volumes kubernetes.io/hostname ports f:name")

// A storedKey has the revision of its last write.
type storedKey struct {
	key      string
	revision int64
}

func namespace(at int) string { return fmt.Sprintf("%sspace-%02d/", prefix, at) }

func (s *store) anyKey() string { return s.keys[rand.IntN(len(s.keys))].key }

// The sizes of values are uniform on a logarithmic scale.
func (s *store) value(o order) string {
	length := int(o.Sizes[0] * math.Pow(o.Sizes[1]/o.Sizes[0], rand.Float64()))
	return s.text[rand.IntN(textBytes-length):][:length]
}

// draw makes the same text and keys from the same seed.
func (s *store) draw(o order) {
	random := rand.New(rand.NewPCG(o.Seed, 0))
	name := func() string { return fieldNames[random.IntN(len(fieldNames))] }
	var text strings.Builder
	for text.Len() < textBytes {
		fmt.Fprintf(&text, "%s.%s.%s %08x\n", name(), name(), name(), random.Uint32())
	}
	s.text = text.String()
	s.keys = make([]storedKey, o.Keys)
	for at := range s.keys {
		s.keys[at].key = fmt.Sprintf("%spod-%016x", namespace(random.IntN(namespaces)), random.Uint64())
	}
}

// fill writes new keys with four clients.
func (s *store) fill(o order) round {
	s.draw(o)
	start := time.Now()
	batches := make(chan []storedKey)
	var writers sync.WaitGroup
	for _, c := range s.connections[:4] {
		writers.Go(func() {
			for batch := range batches {
				s.write(c, batch, o)
			}
		})
	}
	// A transaction stays within the default limits: 128 operations and 1.5 MiB.
	for batch := range slices.Chunk(s.keys, min(100, int(1e6/o.Sizes[1]))) {
		batches <- batch
	}
	close(batches)
	writers.Wait()
	return round{ElapsedMs: msSince(start)}
}

func (s *store) write(c *clientv3.Client, batch []storedKey, o order) {
	puts := make([]clientv3.Op, len(batch))
	for at, stored := range batch {
		puts[at] = clientv3.OpPut(stored.key, s.value(o))
	}
	revision := must(c.Txn(ctx).Then(puts...).Commit()).Header.Revision
	for at := range batch {
		batch[at].revision = revision
	}
}

// empty deletes the keys of one namespace after the other, and drops the history.
func (s *store) empty(order) round {
	for at := range namespaces {
		must(s.root.Delete(ctx, namespace(at), clientv3.WithPrefix()))
	}
	s.compact()
	return round{}
}

func (s *store) compact() {
	// A revision can be compacted only once, so this makes a new one.
	revision := must(s.root.Put(ctx, prefix+"compacted", "")).Header.Revision
	must(s.root.Compact(ctx, revision, clientv3.WithCompactPhysical()))
}
