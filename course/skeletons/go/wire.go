// Input and output of a node, as docs/learn/course/wire.md describes them. Contains no Raft logic.

package main

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"time"
)

// Node is your node. Only one call runs at a time, so it needs no locks.
type Node interface {
	OnMessage(message Message)
	// OnTick is called every 10 ms, with the milliseconds since the node was created.
	OnTick(now int)
}

// Body is a body to send: Body{"type": "write_ok"}. A struct with json tags works, too.
type Body = map[string]any

// Message is a message that has arrived. The numbers are 0 if the body does not have them.
type Message struct {
	Src       string          `json:"-"`
	Type      string          `json:"type"`
	MsgID     int             `json:"msg_id"`
	InReplyTo int             `json:"in_reply_to"`
	Body      json.RawMessage `json:"-"`
}

// Decode reads the body into a struct or a map.
func (m Message) Decode(into any) { must(json.Unmarshal(m.Body, into)) }

// Wire is your node's interface to the network, the disk and randomness.
type Wire struct {
	ID      string   // the name of this node, such as "n1"
	Peers   []string // the names of the other nodes
	saved   json.RawMessage
	hasDisk bool
	random  *rand.Rand
	lastID  int
}

// Random returns a number from 0 up to 1. Under the grader, each run gets the same numbers.
func (w *Wire) Random() float64 { return w.random.Float64() }

// Send sends a request, and returns the msg_id that it was given.
func (w *Wire) Send(dest string, body any) int {
	w.lastID++
	w.emit(dest, with(body, "msg_id", w.lastID))
	return w.lastID
}

// Reply sends the answer to a request.
func (w *Wire) Reply(request Message, body any) {
	w.emit(request.Src, with(body, "in_reply_to", request.MsgID))
}

// Save persists the fields of a struct or a map atomically. Other saved fields are unchanged.
func (w *Wire) Save(state any) {
	if w.hasDisk {
		w.emit("disk", Body{"type": "save", "state": state})
	}
}

// Saved reads what the node has saved before it was restarted. At first, there are no fields.
func (w *Wire) Saved(into any) { must(json.Unmarshal(w.saved, into)) }

func (w *Wire) emit(dest string, body any) {
	must(json.NewEncoder(os.Stdout).Encode(Body{"src": w.ID, "dest": dest, "body": body}))
}

// Run runs the node that create returns, until stdin ends.
func Run(create func(wire *Wire) Node) {
	var wire *Wire
	var node Node
	var clock <-chan time.Time // nil while ticks come as messages
	var start time.Time
	lastTick := 0
	catchUp := func() {
		if now := int(time.Since(start).Milliseconds()) / 10 * 10; clock != nil && now > lastTick {
			lastTick = now
			node.OnTick(now)
		}
	}
	messages := make(chan Message, 64)
	go read(messages)
	for {
		select {
		case <-clock:
			catchUp()
		case message, isOpen := <-messages:
			if !isOpen {
				return
			}
			catchUp()
			switch {
			case message.Type == "init":
				wire = newWire(message)
				wire.Reply(message, Body{"type": "init_ok"})
				node = create(wire)
				if !wire.hasDisk {
					start, clock = time.Now(), time.Tick(10*time.Millisecond)
				}
			case node == nil:
				// A message before init is dropped, as a network may do.
			case message.Type == "sync":
				wire.Reply(message, Body{"type": "sync_ok"})
			case message.Type == "tick":
				var tick struct{ Now int }
				message.Decode(&tick)
				node.OnTick(tick.Now)
			default:
				node.OnMessage(message)
			}
		}
	}
}

func read(messages chan<- Message) {
	defer close(messages)
	input := json.NewDecoder(bufio.NewReader(os.Stdin))
	for input.More() {
		var envelope struct {
			Src  string
			Body json.RawMessage
		}
		must(input.Decode(&envelope))
		message := Message{Src: envelope.Src, Body: envelope.Body}
		message.Decode(&message)
		messages <- message
	}
}

func newWire(message Message) *Wire {
	body := struct {
		NodeID      string   `json:"node_id"`
		NodeIDs     []string `json:"node_ids"`
		VirtualTime bool     `json:"virtual_time"`
		Seed        int64
		Saved       json.RawMessage
	}{Seed: rand.Int63(), Saved: json.RawMessage("{}")}
	message.Decode(&body)
	wire := &Wire{ID: body.NodeID, saved: body.Saved, hasDisk: body.VirtualTime}
	for _, name := range body.NodeIDs {
		if name != wire.ID {
			wire.Peers = append(wire.Peers, name)
		}
	}
	wire.random = rand.New(rand.NewSource(body.Seed))
	// A late answer to a request from before a restart must not match a new request.
	wire.lastID = wire.random.Intn(1000) * 1_000_000
	return wire
}

// with returns the fields of a body, and one more.
func with(body any, name string, value int) map[string]json.RawMessage {
	text, err := json.Marshal(body)
	must(err)
	var fields map[string]json.RawMessage
	must(json.Unmarshal(text, &fields))
	fields[name], _ = json.Marshal(value)
	return fields
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
