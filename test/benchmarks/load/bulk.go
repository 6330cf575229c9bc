package main

import (
	"context"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const rangeKeys = 100

func expectCount(what string, count, expected int) {
	if count != expected {
		log.Fatalf("%s has %d keys instead of %d", what, count, expected)
	}
}

// backup saves a snapshot to the path of the order.
func (s *store) backup(o order) round {
	snapshot, file := must(s.root.Snapshot(ctx)), must(os.Create(o.Path))
	must(io.Copy(file, snapshot))
	check(snapshot.Close())
	check(file.Close())
	return round{}
}

// catchUp watches from the first revision until it has the events of the fill.
func (s *store) catchUp(order) round {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	count := 0
	for answer := range s.root.Watch(watching, prefix, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		check(answer.Err())
		if count += len(answer.Events); count >= len(s.keys) {
			break
		}
	}
	expectCount("the watch", count, len(s.keys))
	return round{}
}

// oldRevision returns the current revision, after making it old with an unrelated put.
func (s *store) oldRevision() clientv3.OpOption {
	return clientv3.WithRev(must(s.root.Put(ctx, "/unrelated", "")).Header.Revision - 1)
}

// listPages lists all keys as Kubernetes does: in pages, at a fixed revision.
func (s *store) listPages(order) round {
	revision, end := s.oldRevision(), clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix))
	count := 0
	for from, more := prefix, true; more; {
		page := must(s.root.Get(ctx, from, end, revision, clientv3.WithLimit(pageKeys)))
		count += len(page.Kvs)
		from, more = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", page.More
	}
	expectCount("the list", count, len(s.keys))
	return round{}
}

func (s *store) listOld(order) round {
	answer := must(s.root.Get(ctx, prefix, clientv3.WithPrefix(), s.oldRevision()))
	expectCount("the list", len(answer.Kvs), len(s.keys))
	return round{}
}

func (s *store) countOld(order) round {
	answer := must(s.root.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly(), s.oldRevision()))
	expectCount("the count", int(answer.Count), len(s.keys))
	return round{}
}

// deleteRanges deletes all keys, one small range after the other.
func (s *store) deleteRanges(order) round {
	slices.SortFunc(s.keys, func(a, b storedKey) int { return strings.Compare(a.key, b.key) })
	for keys := range slices.Chunk(s.keys, rangeKeys) {
		end := clientv3.WithRange(keys[len(keys)-1].key + "\x00")
		expectCount("a deletion", int(must(s.root.Delete(ctx, keys[0].key, end)).Deleted), len(keys))
	}
	return round{}
}
