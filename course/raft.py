#!/usr/bin/env python3
"""A second solution of the course, written from the pages of docs/learn/course alone.

It has one class for each role. Node holds what outlives a change of role. The leader begins its
term with a no-op, pipelines entries, backs up a term at a time, serves reads by read index, and
resigns without a quorum. Clients wait while no leader is known. It has both extras: snapshots
and pre-vote.
"""

import json
import sys
from collections import deque, namedtuple
from pathlib import Path

# Use the skeleton's wire.py, and leave no __pycache__ in the skeleton.
sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent / "skeletons" / "python"))

from wire import Wire, run

ELECTION_MS = 300  # the shortest election timeout; the longest is twice that
HEARTBEAT_MS = 50
QUORUM_MS = 2 * ELECTION_MS  # a leader steps down after this long without a majority
QUEUE_MS = 500  # how long a request waits for a leader; a client of Maelstrom gives up after 1 s
BATCH = 64  # entries in one AppendEntries
REMEMBERED = 1000  # limit on tracked in-flight requests; responses to older ones are ignored

CLIENT_REQUESTS = ("read", "write", "cas")
CLIENT_ANSWERS = ("read_ok", "write_ok", "cas_ok", "error")


def error(code, text):
    return {"type": "error", "code": code, "text": text}


def canonical(value):
    """JSON text, so that a list can be a key and true differs from 1."""
    return json.dumps(value, sort_keys=True)


def execute(store, command):
    """The state machine: applies a command to the map, and returns the answer."""
    kind, key = command["type"], canonical(command["key"])
    if kind == "write":
        store[key] = command["value"]
        return {"type": "write_ok"}
    if key not in store:
        return error(20, "the key has no value")
    if kind == "read":
        return {"type": "read_ok", "value": store[key]}
    if canonical(store[key]) != canonical(command["from"]):
        return error(22, "the key has another value")
    store[key] = command["to"]
    return {"type": "cas_ok"}


def remember(requests, msg_id, value):
    requests[msg_id] = value
    if len(requests) > REMEMBERED:
        del requests[next(iter(requests))]


class Log:
    """A snapshot and the entries after it. Index 0 is the end of the empty snapshot."""

    def __init__(self, saved):
        self.snapshot = saved.get("snapshot", {"index": 0, "term": 0, "data": {}})
        self.entries = saved.get("entries", [])

    @property
    def base(self):
        return self.snapshot["index"]

    @property
    def last(self):
        return self.base + len(self.entries)

    def __getitem__(self, index):
        return self.entries[index - self.base - 1]

    def term_at(self, index):
        """None if the log does not have that index."""
        if index == self.base:
            return self.snapshot["term"]
        return self[index]["term"] if self.base < index <= self.last else None

    def indexes_of(self, term):
        return [i for i, entry in enumerate(self.entries, self.base + 1) if entry["term"] == term]

    def batch_after(self, index):
        start = index - self.base
        return self.entries[start:start + BATCH]

    def merge(self, prev, entries):
        """Stores entries after prev, deleting only on a conflict. Returns whether any was new."""
        for index, entry in enumerate(entries, prev + 1):
            if index > self.base and self.term_at(index) != entry["term"]:
                self.entries[index - self.base - 1:] = entries[index - prev - 1:]
                return True
        return False

    def compact(self, index, term, data):
        """Takes a snapshot. Later entries are kept only if the log matches its last entry."""
        self.entries = self.entries[index - self.base:] if self.term_at(index) == term else []
        self.snapshot = {"index": index, "term": term, "data": dict(data)}


class Node:
    """The state and the rules that all roles share."""

    def __init__(self, wire: Wire):
        self.wire = wire
        self.now = 0
        self.majority = (len(wire.peers) + 1) // 2 + 1
        self.term = wire.saved.get("term", 0)
        self.voted_for = wire.saved.get("votedFor")
        self.log = Log(wire.saved)
        self.store = dict(self.log.snapshot["data"])
        self.commit = self.log.base  # also the last applied index: commit_to applies at once
        self.queue = deque()  # (deadline, request) of clients that wait for a leader
        self.forwarded = {}  # our msg_id -> the client's request
        self.waiting = {}  # index -> (term, request) of commands that we appended
        self.leader_heard = -ELECTION_MS
        self.role = Follower(self)
        self.restart_timer()

    def restart_timer(self):
        self.deadline = self.now + ELECTION_MS * (1 + self.wire.random())

    def become(self, role):
        self.role.leave()
        self.role = role(self)
        self.role.enter()

    def set_term_and_vote(self, term, voted_for):
        self.term, self.voted_for = term, voted_for
        self.wire.save({"term": term, "votedFor": voted_for})

    def save_log(self):
        self.wire.save({"snapshot": self.log.snapshot, "entries": self.log.entries})

    def on_tick(self, now):
        self.now = now
        self.role.on_tick()
        self.serve_queue()

    def on_message(self, message):
        body = message["body"]
        if body["type"] in CLIENT_REQUESTS:
            self.enqueue(message)
        elif body["type"] in CLIENT_ANSWERS:
            self.relay(body)
        elif body["type"] == "compact":
            self.log.compact(self.commit, self.log.term_at(self.commit), self.store)
            self.save_log()
        elif "term" in body:
            self.on_peer_message(message, body)
        self.serve_queue()

    def on_peer_message(self, message, body):
        kind = body["type"]
        # Pre-vote requests and grants carry a future term, which must not be adopted.
        proposed = kind == "PreVote" or (kind == "PreVoteResult" and body["voteGranted"])
        if body["term"] > self.term and not proposed:
            self.set_term_and_vote(body["term"], None)
            self.become(Follower)
        if kind == "RequestVote":
            self.answer(message, voteGranted=self.vote(body))
        elif kind == "PreVote":
            granted = self.would_vote(body)
            self.answer(message, voteGranted=granted, term=body["term"] if granted else self.term)
        elif kind in ("AppendEntries", "InstallSnapshot"):
            if body["term"] < self.term:
                self.answer(message, **({"success": False} if kind == "AppendEntries" else {}))
                return
            if not isinstance(self.role, Follower):
                self.become(Follower)
            self.role.on_leader_request(message, body)
        else:
            self.role.on_result(message["src"], body)

    def answer(self, request, **fields):
        kind = request["body"]["type"] + "Result"
        self.wire.reply(request, {"type": kind, "term": self.term, **fields})

    def is_up_to_date(self, candidate):
        ours = (self.log.term_at(self.log.last), self.log.last)
        return (candidate["lastLogTerm"], candidate["lastLogIndex"]) >= ours

    def vote(self, body):
        free = self.voted_for in (None, body["candidateId"])
        if body["term"] < self.term or not free or not self.is_up_to_date(body):
            return False
        self.set_term_and_vote(self.term, body["candidateId"])
        self.restart_timer()
        return True

    def would_vote(self, body):
        has_leader = isinstance(self.role, Leader) or self.now - self.leader_heard < ELECTION_MS
        return body["term"] > self.term and self.is_up_to_date(body) and not has_leader

    def commit_to(self, index):
        """Applies the entries up to index, and answers the clients that wait for them."""
        while self.commit < index:
            self.commit += 1
            entry = self.log[self.commit]
            term, request = self.waiting.pop(self.commit, (None, None))
            if entry["command"] is not None:
                result = execute(self.store, entry["command"])
                if term == entry["term"]:  # else another leader has replaced our entry
                    self.wire.reply(request, result)

    def enqueue(self, request):
        self.queue.append((self.now + QUEUE_MS, request))

    def serve_queue(self):
        while self.queue and self.role.leader:
            self.role.serve(self.queue.popleft()[1])
        while self.queue and self.queue[0][0] <= self.now:
            self.wire.reply(self.queue.popleft()[1], error(11, "no leader is known"))

    def relay(self, body):
        request = self.forwarded.pop(body.get("in_reply_to"), None)
        if request:
            fields = ("type", "value", "code", "text")
            self.wire.reply(request, {name: body[name] for name in fields if name in body})


class Role:
    """A role lasts for one term at most, so it never holds state from an earlier term."""

    leader = None  # the leader's name, if known; only then is serve(request) called

    def __init__(self, node):
        self.node, self.wire, self.log = node, node.wire, node.log

    def enter(self):
        pass

    def leave(self):
        pass

    def on_result(self, peer, body):
        pass

    def on_tick(self):
        if self.node.now >= self.node.deadline:
            self.node.become(PreCandidate)


class Follower(Role):
    def serve(self, request):
        remember(self.node.forwarded, self.wire.send(self.leader, request["body"]), request)

    def on_leader_request(self, message, body):
        self.leader = body["leaderId"]
        self.node.leader_heard = self.node.now
        self.node.restart_timer()
        if body["type"] == "AppendEntries":
            self.node.answer(message, **self.append(body))
        else:
            self.install(body)
            self.node.answer(message)

    def append(self, body):
        log, prev = self.log, body["prevLogIndex"]
        if prev > log.last:
            return {"success": False, "conflictTerm": None, "conflictIndex": log.last + 1}
        # Entries in the snapshot are committed, so they match the leader's.
        if prev > log.base and log.term_at(prev) != body["prevLogTerm"]:
            term = log.term_at(prev)
            first = log.indexes_of(term)[0]
            return {"success": False, "conflictTerm": term, "conflictIndex": first}
        if log.merge(prev, body["entries"]):
            self.node.save_log()
        match = prev + len(body["entries"])
        self.node.commit_to(min(body["leaderCommit"], match))
        return {"success": True, "matchIndex": match}

    def install(self, body):
        node, index = self.node, body["lastIncludedIndex"]
        if index > node.commit:
            self.log.compact(index, body["lastIncludedTerm"], body["data"])
            node.save_log()
            node.store, node.commit = dict(body["data"]), index
            node.waiting = {i: client for i, client in node.waiting.items() if i > index}


class Campaigner(Role):
    """Asks every peer for a vote, and takes the next role when a majority grants it."""

    def campaign(self, kind, term, next_role):
        self.result, self.term, self.next_role = kind + "Result", term, next_role
        self.votes = set()
        self.node.restart_timer()
        for peer in self.wire.peers:
            self.wire.send(peer, {
                "type": kind, "term": term, "candidateId": self.wire.id,
                "lastLogIndex": self.log.last, "lastLogTerm": self.log.term_at(self.log.last),
            })
        self.count(self.wire.id)

    def on_result(self, peer, body):
        if body["type"] == self.result and body["term"] == self.term and body["voteGranted"]:
            self.count(peer)

    def count(self, voter):
        self.votes.add(voter)
        if len(self.votes) >= self.node.majority:
            self.node.become(self.next_role)


class PreCandidate(Campaigner):
    def enter(self):
        self.campaign("PreVote", self.node.term + 1, Candidate)


class Candidate(Campaigner):
    def enter(self):
        self.node.set_term_and_vote(self.node.term + 1, self.wire.id)
        self.campaign("RequestVote", self.node.term, Leader)


# An in-flight request from the leader. It covers the indexes after prev, up to last.
Sent = namedtuple("Sent", "prev last round")


class Progress:
    """A follower's replication progress, as tracked by the leader."""

    def __init__(self, next_index, now):
        self.next = next_index  # advanced optimistically, as soon as entries are sent
        self.match = 0
        self.round = 0  # the latest round of reads that the follower has answered
        self.heard = now
        self.sent = {}  # msg_id -> Sent, until it is answered
        self.backed_up = 0  # msg_id of the first request after the last backtrack


class Leader(Role):
    def enter(self):
        self.leader = self.wire.id
        self.followers = {p: Progress(self.log.last + 1, self.node.now) for p in self.wire.peers}
        self.round = 0  # each read begins a round
        self.reads = deque()  # (round, request)
        self.append(None)

    def leave(self):
        self.node.restart_timer()
        for _, request in self.reads:  # A read changes nothing, so the next leader may serve it.
            self.node.enqueue(request)

    def quorum(self, own, field):
        """The highest value of a field of Progress that a majority has reached."""
        values = [own] + [getattr(follower, field) for follower in self.followers.values()]
        return sorted(values)[-self.node.majority]

    def on_tick(self):
        now = self.node.now
        if now - self.quorum(now, "heard") >= QUORUM_MS:
            self.node.become(Follower)
        elif now >= self.heartbeat_due:
            self.broadcast()

    def serve(self, request):
        if request["body"]["type"] == "read":
            self.round += 1
            self.reads.append((self.round, request))
            self.broadcast()
            self.advance()
        else:
            self.node.waiting[self.log.last + 1] = (self.node.term, request)
            self.append(request["body"])

    def append(self, command):
        self.log.entries.append({"term": self.node.term, "command": command})
        self.node.save_log()
        self.broadcast()
        self.advance()

    def broadcast(self):
        self.heartbeat_due = self.node.now + HEARTBEAT_MS
        for peer in self.followers:
            self.replicate(peer)

    def replicate(self, peer):
        """Sends the peer its unsent entries. If they are lost, it rejects the next request."""
        log, follower = self.log, self.followers[peer]
        prev = follower.next - 1
        if prev >= log.base:
            entries = log.batch_after(prev)
            last = prev + len(entries)
            body = {
                "type": "AppendEntries", "prevLogIndex": prev, "prevLogTerm": log.term_at(prev),
                "entries": entries, "leaderCommit": self.node.commit,
            }
        else:
            last = log.base
            body = {
                "type": "InstallSnapshot", "offset": 0, "done": True, "data": log.snapshot["data"],
                "lastIncludedIndex": last, "lastIncludedTerm": log.term_at(last),
            }
        msg_id = self.wire.send(peer, {**body, "term": self.node.term, "leaderId": self.leader})
        remember(follower.sent, msg_id, Sent(prev, last, self.round))
        follower.next = last + 1
        return msg_id

    def on_result(self, peer, body):
        follower, msg_id = self.followers[peer], body.get("in_reply_to")
        if body["term"] != self.node.term or msg_id not in follower.sent:
            return
        sent = follower.sent.pop(msg_id)
        follower.heard = self.node.now
        follower.round = max(follower.round, sent.round)
        if body["type"] == "InstallSnapshotResult" or body["success"]:
            follower.match = max(follower.match, sent.last)
            follower.next = max(follower.next, follower.match + 1)
            if follower.next <= self.log.last:
                self.replicate(peer)
        elif msg_id >= follower.backed_up and sent.prev > follower.match:
            # One gap fails all pipelined requests, so backtrack only on the first rejection.
            follower.next = max(follower.match + 1, min(sent.prev, self.retry_index(body)))
            follower.backed_up = self.replicate(peer)
        self.advance()

    def retry_index(self, refusal):
        """Skips the follower's conflicting term, except for the part that we have, too."""
        shared = self.log.indexes_of(refusal["conflictTerm"])
        return shared[-1] + 1 if shared else refusal["conflictIndex"]

    def advance(self):
        """Advances the commit index, and answers the reads that a majority has confirmed."""
        node, stored = self.node, self.quorum(self.log.last, "match")
        if self.log.term_at(stored) == node.term:
            node.commit_to(stored)
        if self.log.term_at(node.commit) == node.term:  # only then is the map up to date
            confirmed = self.quorum(self.round, "round")
            while self.reads and self.reads[0][0] <= confirmed:
                request = self.reads.popleft()[1]
                self.wire.reply(request, execute(node.store, request["body"]))


run(Node)
