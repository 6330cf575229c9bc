/** Extra 13: snapshots. Only the program can read its own, so one process makes them for the others. */

import type { Rule, Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { elect, noAnswer, nodeCampaigns } from './scene/elections.ts';
import { cut, expectCopies, expectResult, heal, propose } from './scene/followers.ts';
import {
  append,
  appendEntries,
  commit,
  crown,
  giveLog,
  keepLeading,
  probe,
} from './scene/leaders.ts';
import { type Body, type Entry, hasEntry, logOf } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import type { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { cas, read, write } from './scene/store.ts';
import { dueMs } from './scene/timing.ts';

/** What the node has sent as a leader: its requests, and the entries that they stand for. */
interface Snapshot {
  chunks: Body[];
  log: readonly Entry[];
}

const ofLog = [
  rules.storeEntries,
  rules.consistencyCheck,
  rules.advertiseLastEntry,
  rules.describeOwnLog,
  rules.leaderAppendOnly,
];
const ofMap = [
  rules.applyInOrder,
  rules.answerAfterCommit,
  rules.confirmLeadership,
  rules.readCommittedOnly,
];

async function compact(scene: Scene): Promise<void> {
  await scene.deliver({ src: 'disk', dest: scene.judge.id, body: { type: 'compact' } });
}

/** The peer loses the first snapshot, and installs the next. */
function receiveSnapshots(scene: Scene, peer: Peer, snapshot: Snapshot): void {
  let isFirst = true;
  peer.answer = (request) => {
    if (request.type !== 'InstallSnapshot') return peer.usualAnswer(request);
    const [index, term] = [
      Number(request['lastIncludedIndex']),
      Number(request['lastIncludedTerm']),
    ];
    const { committed } = scene.log;
    if (!hasEntry(committed, index, term)) {
      scene.judge.fail(
        rules.takeSnapshot,
        'the index and term of a committed entry',
        `the snapshot ends at index ${index} with term ${term}`,
        peer.name,
      );
    }
    if (isFirst) {
      isFirst = false;
      scene.say('This request gets lost.');
      return null;
    }
    snapshot.chunks = request['offset'] ? [...snapshot.chunks, request] : [request];
    if (request['done'] !== false) {
      snapshot.log = committed.slice(0, index);
      if (!hasEntry(peer.log, index, term)) peer.log = [...snapshot.log];
    }
    return { type: 'InstallSnapshotResult', term: request['term'] };
  };
}

/** The node leads, and must know every write of the committed log. */
async function expectMap(scene: Scene, rule: Rule): Promise<void> {
  for (const peer of scene.peers) peer.log = scene.log.known;
  await elect(scene);
  scene.judge.suspect(rule, ...ofMap);
  for (const key of [1, 2, 101, 104]) await expectResult(scene, read(key), rule);
}

async function sendsSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 leads, and is told to compact its log. Then n3, whose log is empty, comes back.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await giveLog(scene, n2, logOf([1, 1, 1]));
  cut(scene, [n3]);
  await elect(scene, [n2]);
  const start = scene.story.length;
  for (const command of [write(1, 1), cas(1, 1, 2)])
    await expectResult(scene, command, rules.advanceCommit);
  scene.story.rewind(start);
  scene.say(
    'It has committed write(1, 1) and cas(1, 1, 2). Its next entry stays uncommitted for now.',
  );
  n2.link = 'only heartbeats';
  await propose(scene, write(2, 3));
  await compact(scene);
  scene.judge.suspect(rules.indexesGoOn, ...ofLog);
  scene.judge.suspect(rules.sendSnapshot, rules.answerAfterCommit, rules.commitByMajority);
  receiveSnapshots(scene, n3, snapshot);
  heal(scene, [n3]);
  await expectCopies(scene, write(2, 3), rules.sendSnapshot, [n3]);
  if (snapshot.log.length === 0) {
    scene.judge.fail(
      rules.takeSnapshot,
      'InstallSnapshot for n3, because `compact` deletes the entries that it lacks',
      'n1 still sent those entries',
      'n3',
    );
  }

  scene.situation('n1 compacts its whole log, crashes, and leads again.');
  heal(scene);
  await expectResult(scene, write(2, 4), rules.indexesGoOn);
  await compact(scene);
  await scene.pass(2 * dueMs);
  await scene.restart();
  scene.judge.suspect(rules.indexesGoOn, ...ofLog);
  await expectMap(scene, rules.saveSnapshot);
}

/** The peer sends the snapshot, in its own name and term. */
async function install(scene: Scene, leader: Peer, { chunks }: Snapshot): Promise<void> {
  for (const chunk of chunks) {
    const request = { ...chunk, term: leader.term, leaderId: leader.name };
    if ((await scene.ask(leader, request)) === null) noAnswer(scene, leader, 'InstallSnapshot');
  }
}

async function replacesItsLog(scene: Scene, snapshot: Snapshot): Promise<void> {
  const { judge, log } = scene;
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const { length } = snapshot.log;
  scene.situation('A deposed leader sends a snapshot.');
  judge.suspect(rules.installSnapshot, rules.answerRequests);
  judge.suspect(rules.refuseStaleSnapshot, ...ofLog);
  crown(scene, n2, snapshot.log);
  await giveLog(scene, n3, logOf(Array.from({ length: length + 2 }, () => 1)));
  await install(scene, n2, snapshot);
  await probe(scene, n3);

  scene.situation("The leader's snapshot conflicts with the longer log of n1. Then n1 leads.");
  judge.suspect(rules.installSnapshot, rules.answerRequests, ...ofLog);
  commit(scene, crown(scene, n2, snapshot.log));
  await install(scene, n2, snapshot);
  log.entries.splice(0, log.entries.length, ...snapshot.log);
  await probe(scene, n2);
  judge.suspect(rules.deleteConflictingLog, rules.advertiseLastEntry);
  await expectMap(scene, rules.installSnapshot);
}

async function savesSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation('n1 crashes after it has acknowledged a snapshot. Then it leads.');
  const n2 = crown(scene, scene.peer(2), snapshot.log);
  commit(scene, n2);
  let results = 0;
  scene.crashAfter(
    ({ body }) => body.type === 'InstallSnapshotResult' && ++results === snapshot.chunks.length,
  );
  await install(scene, n2, snapshot);
  scene.log.entries.push(...snapshot.log);
  await scene.restart();
  scene.judge.suspect(rules.saveSnapshot, ...ofLog);
  await probe(scene, n2);
  await expectMap(scene, rules.saveSnapshot);
}

/** The leader commits its whole log, and gives the node time to apply it. The story keeps only a remark. */
async function letApply(scene: Scene, leader: Peer): Promise<void> {
  const start = scene.story.length;
  commit(scene, leader);
  await keepLeading(scene, leader, dueMs * leader.log.length);
  scene.story.rewind(start);
  scene.say(
    `${leader.name} has told n1 that the log is committed up to index ${leader.log.length}.`,
  );
}

/** The node leads, and brings an empty peer up to date. Returns the snapshot, which may be empty. */
async function fetchSnapshot(scene: Scene, peer: Peer): Promise<Snapshot> {
  const snapshot: Snapshot = { chunks: [], log: [] };
  const command = write(peer.name, scene.term);
  await expectResult(scene, command, rules.indexesGoOn);
  receiveSnapshots(scene, peer, snapshot);
  heal(scene, [peer]);
  await expectCopies(scene, command, rules.sendSnapshot, [peer]);
  return snapshot;
}

async function ignoresLateSnapshot(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation(
    'n1 has applied more than a late snapshot covers. It is told to compact its log, and then leads.',
  );
  scene.judge.suspect(rules.ignoreLateSnapshot, ...ofLog, ...ofMap);
  const [n2, n3] = [crown(scene, scene.peer(2), snapshot.log), scene.peer(3)];
  n2.add(write(1, 5));
  scene.say('n2 appends write(1, 5).');
  await letApply(scene, n2);
  await install(scene, n2, snapshot);
  await compact(scene);
  const applied = n2.log.length;
  cut(scene, [n3]);
  await elect(scene, [n2]);
  await expectResult(scene, read(1), rules.ignoreLateSnapshot);
  const start = scene.story.length;
  const { log } = await fetchSnapshot(scene, n3);
  if (log.length !== snapshot.log.length) return;
  scene.story.rewind(start);
  scene.judge.fail(
    rules.ignoreLateSnapshot,
    `a snapshot up to index ${applied}, because n1 had applied that entry before \`compact\``,
    `the one that n1 then sent to n3 ends at index ${log.length}, as the late one does`,
  );
}

async function keepsLaterEntries(scene: Scene, snapshot: Snapshot): Promise<void> {
  scene.situation('n1 gets a snapshot of the beginning of its log.');
  const n2 = crown(scene, scene.peer(2), snapshot.log);
  n2.add(write(1, 5));
  n2.add(write(2, 6));
  await append(scene, n2, 0);
  commit(scene, n2, snapshot.log.length);
  await install(scene, n2, snapshot);
  scene.judge.suspect(rules.keepLaterEntries, ...ofLog);
  await probe(scene, n2);

  scene.situation(
    'n1 compacts its log. An older snapshot and old entries arrive late. Then n1 leads.',
  );
  scene.judge.suspect(rules.keepLaterEntries, ...ofLog);
  const late = appendEntries(n2, 1, 3);
  commit(scene, n2);
  await probe(scene, n2);
  await scene.pass(dueMs);
  await compact(scene);
  await install(scene, n2, snapshot);
  await scene.ask(n2, late);
  await probe(scene, n2);
  await nodeCampaigns(scene);
  await expectMap(scene, rules.keepLaterEntries);
}

/** Applied once, entries 2 and 3 leave 2 in the key 1. Applied twice, they leave 3. */
const notTwice: readonly Entry[] = [write(1, 1), cas(1, 2, 3), cas(1, 1, 2)].map((command) => ({
  term: 1,
  command,
}));

const origins = ['taken', 'restarted with', 'installed'] as const;
type Origin = (typeof origins)[number];

/** Snapshots that a node has sent after it has applied later entries, by where it got them. */
type Aged = Map<Origin, Snapshot>;

/** The node leads n2 and n3, and must have applied each entry once. n4 and n5 stay empty. */
async function expectAppliedOnce(scene: Scene): Promise<void> {
  const voters = scene.peers.slice(0, 2);
  for (const voter of voters) voter.log = scene.log.known;
  cut(scene, scene.peers.slice(2));
  await elect(scene, voters);
  scene.judge.suspect(rules.copyTheMap, ...ofMap);
  await expectResult(scene, read(1), rules.copyTheMap);
}

async function agesSnapshot(scene: Scene, aged: Aged): Promise<void> {
  scene.situation(
    'n1 takes a snapshot after write(1, 1), and applies cas(1, 2, 3), which fails, and cas(1, 1, 2). Then it leads, crashes, and leads again.',
  );
  scene.judge.suspect(rules.indexesGoOn, ...ofLog);
  const n2 = crown(scene, scene.peer(2), notTwice.slice(0, 1));
  await letApply(scene, n2);
  await compact(scene);
  n2.log = [...notTwice];
  await letApply(scene, n2);
  const start = scene.story.length;
  await expectAppliedOnce(scene);
  aged.set('taken', await fetchSnapshot(scene, scene.peer(4)));
  scene.story.rewind(start);
  scene.say('n1 has led, and saved further entries.');
  await scene.restart();
  await expectAppliedOnce(scene);
  aged.set('restarted with', await fetchSnapshot(scene, scene.peer(5)));
}

async function installsAged(scene: Scene, aged: Aged, origin: Origin): Promise<void> {
  const snapshot = aged.get(origin);
  if (snapshot === undefined || snapshot.log.length === 0) return;
  scene.situation(
    `Another process of your program has ${origin} a snapshot of write(1, 1), and applied cas(1, 2, 3), which fails, and cas(1, 1, 2). Only then has it sent the snapshot. n1 gets it, and the entries behind it. Then n1 leads.`,
  );
  scene.judge.suspect(rules.installSnapshot, ...ofLog);
  const n2 = crown(scene, scene.peer(2), [...snapshot.log, ...notTwice.slice(snapshot.log.length)]);
  commit(scene, n2);
  await install(scene, n2, snapshot);
  scene.log.entries.push(...snapshot.log);
  await letApply(scene, n2);
  await expectAppliedOnce(scene);
  if (origin === 'taken') aged.set('installed', await fetchSnapshot(scene, scene.peer(4)));
}

const heading = { number: 13, title: 'Snapshots', page: '13-snapshots.md', isExtra: true };

export const snapshots: Stage = {
  ...heading,
  check(program) {
    const snapshot: Snapshot = { chunks: [], log: [] };
    const aged: Aged = new Map();
    const plays = [
      sendsSnapshot,
      replacesItsLog,
      savesSnapshot,
      ignoresLateSnapshot,
      keepsLaterEntries,
    ];
    return stageOf(heading, [
      ...plays.map((play) => ({ nodes: 3, cases: [(scene: Scene) => play(scene, snapshot)] })),
      { nodes: 5, cases: [(scene) => agesSnapshot(scene, aged)] },
      ...origins.map((origin) => ({
        nodes: 5,
        cases: [(scene: Scene) => installsAged(scene, aged, origin)],
      })),
    ]).check(program);
  },
};
