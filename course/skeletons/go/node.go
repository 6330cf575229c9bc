// Your Raft. Print with the package log, because stdout is for messages.

package main

import "log"

type Raft struct {
	wire *Wire
	now  int
}

func (r *Raft) OnMessage(message Message) {
	log.Printf("%s does not handle %s yet", r.wire.ID, message.Type)
}

func (r *Raft) OnTick(now int) {
	r.now = now
}

func main() {
	Run(func(wire *Wire) Node { return &Raft{wire: wire} })
}
