// A lin-kv node for Maelstrom on etcd's Raft library: memory storage, pre-vote, check-quorum,
// batched ReadIndex, the library's own forwarding of proposals, and one envelope per peer and turn.
// `make bench ARGS=etcd-raft` compares bin/lin-kv with it. It never compacts its log, and cannot restart.
package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

type body struct {
	Type      string          `json:"type"`
	MsgID     int64           `json:"msg_id,omitempty"`
	InReplyTo int64           `json:"in_reply_to,omitempty"`
	NodeID    string          `json:"node_id,omitempty"`
	NodeIDs   []string        `json:"node_ids,omitempty"`
	Key       json.RawMessage `json:"key,omitempty"`
	Value     json.RawMessage `json:"value,omitempty"`
	From      json.RawMessage `json:"from,omitempty"`
	To        json.RawMessage `json:"to,omitempty"`
	Code      int             `json:"code,omitempty"`
	Raft      [][]byte        `json:"raft,omitempty"`
}

type message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

// request is a client's operation that has no answer yet.
type request struct {
	message
	born, sent time.Time // sent is zero until Raft has taken it
	index      uint64    // a read may be answered once this index is applied
}

var (
	heartbeat = flag.Int("heartbeat", 50, "ms")
	election  = flag.Int("election", 150, "ms; the timeout is between this and twice this")
	deadline  = flag.Int("deadline", 950, "ms after which a request is given up")
	retry     = flag.Bool("retry", true, "send writes again after a change of leader or a timeout; duplicates are skipped")

	out               = bufio.NewWriterSize(os.Stdout, 1<<16)
	enc               = json.NewEncoder(out)
	names             []string
	me, lead          uint64
	seq, applied      uint64
	node              *raft.RawNode
	storage           = raft.NewMemoryStorage()
	kv                = map[string]json.RawMessage{}
	done              = map[uint64]bool{}
	pending           = map[uint64]*request{}
	rounds            = map[uint64][]uint64{} // ReadIndex rounds, and their reads
	unsent, confirmed []uint64
)

func nextID() uint64 { seq++; return seq<<8 | me }

func reply(to message, b body) {
	b.InReplyTo = to.Body.MsgID
	enc.Encode(message{to.Dest, to.Src, b})
}

func finish(id uint64, b body) {
	if r := pending[id]; r != nil {
		delete(pending, id)
		reply(r.message, b)
	}
}

// encodeCommand returns an entry's data: the request ID in 8 bytes, then each field after its length.
// Every node decodes every entry, and parsing JSON there takes about a tenth of the CPU time.
func encodeCommand(id uint64, b body) []byte {
	data := binary.BigEndian.AppendUint64(make([]byte, 0, 32), id)
	for _, field := range [][]byte{[]byte(b.Type), b.Key, b.Value, b.From, b.To} {
		data = append(binary.AppendUvarint(data, uint64(len(field))), field...)
	}
	return data
}

// decodeCommand reverses encodeCommand, without the request ID. The result shares memory with data.
func decodeCommand(data []byte) body {
	data = data[8:]
	next := func() []byte {
		size, n := binary.Uvarint(data)
		field := data[n:][:size]
		data = data[n+len(field):]
		return field
	}
	return body{Type: string(next()), Key: next(), Value: next(), From: next(), To: next()}
}

func execute(b body) body {
	old, exists := kv[string(b.Key)]
	switch {
	case b.Type == "write":
		kv[string(b.Key)] = b.Value
		return body{Type: "write_ok"}
	case !exists:
		return body{Type: "error", Code: 20}
	case b.Type == "read":
		return body{Type: "read_ok", Value: old}
	case string(old) != string(b.From):
		return body{Type: "error", Code: 22}
	}
	kv[string(b.Key)] = b.To
	return body{Type: "cas_ok"}
}

func start(m message) {
	names = m.Body.NodeIDs
	var voters []uint64
	for i, name := range names {
		voters = append(voters, uint64(i+1))
		if name == m.Body.NodeID {
			me = uint64(i + 1)
		}
	}
	storage.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &pb.ConfState{Voters: voters}}})
	var err error
	node, err = raft.NewRawNode(&raft.Config{ID: me, ElectionTick: *election / 10, HeartbeatTick: *heartbeat / 10, Storage: storage,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512, PreVote: true, CheckQuorum: true,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}})
	if err != nil {
		log.Fatal(err)
	}
	reply(m, body{Type: "init_ok"})
}

func receive(m message) {
	switch {
	case m.Body.Type == "init":
		start(m)
	case node == nil:
	case m.Body.Type == "raft":
		for _, data := range m.Body.Raft {
			rm := new(pb.Message)
			if proto.Unmarshal(data, rm) == nil {
				node.Step(rm)
			}
		}
	default:
		id := nextID()
		pending[id] = &request{message: m, born: time.Now()}
		unsent = append(unsent, id)
	}
}

// submit hands new requests to Raft: all writes in one proposal, all reads in one ReadIndex round.
func submit() {
	var reads []uint64
	var entries []*pb.Entry
	for _, id := range unsent {
		if r := pending[id]; r != nil {
			r.sent = time.Now()
			if r.Body.Type == "read" {
				reads = append(reads, id)
			} else {
				entries = append(entries, &pb.Entry{Data: encodeCommand(id, r.Body)})
			}
		}
	}
	unsent = unsent[:0]
	if entries != nil {
		node.Step(&pb.Message{Type: new(pb.MsgProp), From: new(me), Entries: entries})
	}
	if reads != nil {
		id := nextID()
		rounds[id] = reads
		node.ReadIndex(binary.BigEndian.AppendUint64(nil, id))
	}
}

// review gives up old requests, and queues those for another try that were sent more than `age` ago.
func review(age time.Duration) {
	for id, r := range pending {
		switch {
		case time.Since(r.born) > time.Duration(*deadline)*time.Millisecond:
			code := 13
			if r.sent.IsZero() || r.Body.Type == "read" {
				code = 11
			}
			finish(id, body{Type: "error", Code: code})
		case lead != 0 && !r.sent.IsZero() && r.index == 0 && time.Since(r.sent) >= age && (*retry || r.Body.Type == "read"):
			unsent = append(unsent, id)
		}
	}
}

func advance() {
	batches := map[uint64][][]byte{}
	for {
		if lead != 0 {
			submit()
		}
		if !node.HasReady() {
			break
		}
		rd := node.Ready()
		storage.Append(rd.Entries)
		for _, m := range rd.Messages {
			data, _ := proto.Marshal(m)
			batches[m.GetTo()] = append(batches[m.GetTo()], data)
		}
		for _, e := range rd.CommittedEntries {
			applied = e.GetIndex()
			if len(e.Data) > 8 && !done[binary.BigEndian.Uint64(e.Data)] {
				id := binary.BigEndian.Uint64(e.Data)
				done[id] = true
				finish(id, execute(decodeCommand(e.Data)))
			}
		}
		for _, s := range rd.ReadStates {
			round := binary.BigEndian.Uint64(s.RequestCtx)
			for _, id := range rounds[round] {
				if r := pending[id]; r != nil && r.index == 0 {
					r.index = s.Index
					confirmed = append(confirmed, id)
				}
			}
			delete(rounds, round)
		}
		node.Advance(rd)
		if rd.SoftState != nil && rd.Lead != lead {
			lead = rd.Lead
			review(0)
		}
	}
	waiting := confirmed[:0]
	for _, id := range confirmed {
		if r := pending[id]; r != nil && r.index <= applied {
			finish(id, execute(r.Body))
		} else if r != nil {
			waiting = append(waiting, id)
		}
	}
	confirmed = waiting
	for to, batch := range batches {
		enc.Encode(message{names[me-1], names[to-1], body{Type: "raft", Raft: batch}})
	}
	out.Flush()
}

func main() {
	flag.Parse()
	in := make(chan message, 4096)
	go func() {
		dec := json.NewDecoder(bufio.NewReaderSize(os.Stdin, 1<<16))
		for {
			var m message
			if dec.Decode(&m) != nil {
				os.Exit(0)
			}
			in <- m
		}
	}()
	ticks := time.Tick(10 * time.Millisecond)
	for {
		select {
		case m := <-in:
			receive(m)
			for n := len(in); n > 0; n-- {
				receive(<-in)
			}
		case <-ticks:
			if node != nil {
				node.Tick()
				review(2 * time.Duration(*election) * time.Millisecond)
			}
		}
		if node != nil {
			advance()
		}
	}
}
