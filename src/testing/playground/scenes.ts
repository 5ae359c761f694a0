import type { Scene } from './scene.ts'

/** The default scene. */
export const usualScene = 'leader-and-followers'

/**
 * Scenes have the order and the names of the pages in docs/patterns. Each one has its own check in scenes.test.ts: what it
 * promises happens, whatever changes in the server.
 */
export const scenes: readonly Scene[] = [
  {
    name: 'write-ahead-log',
    title: 'Write-Ahead Log',
    watchFor:
      'All nodes lose their power at once, and with it everything in memory. What was written is still there.',
    nodes: 3,
    steps: [
      {
        afterMs: 0,
        say: 'A write is first appended to the log, on the disk of a majority. Only then, the client gets its answer.',
        actions: ['write leader x 1'],
      },
      {
        afterMs: 400,
        say: 'The power fails, everywhere at the same moment.',
        actions: ['unplug n1', 'unplug n2', 'unplug n3'],
      },
      {
        afterMs: 300,
        say: 'The power is back. Each node reads its log again.',
        actions: ['start n1', 'start n2', 'start n3'],
      },
      {
        afterMs: 0,
        waitsFor: 'leader',
        say: 'There is a leader again, and x is still 1.',
        actions: ['read now-leader x'],
      },
    ],
    restMs: 600,
  },
  {
    name: 'low-water-mark',
    title: 'Low-Water Mark',
    watchFor:
      'The log does not grow for ever: what a snapshot has is deleted. Who was away for too long gets the snapshot.',
    nodes: 3,
    snapshotEntries: 4,
    steps: [
      { afterMs: 0, say: '{follower1} is switched off.', actions: ['unplug follower1'] },
      {
        afterMs: 200,
        say: 'The others go on. After a few entries, each writes its state into a snapshot and deletes the begin of its log.',
        actions: ['write leader x 1'],
      },
      ...['2', '3', '4', '5', '6', '7', '8', '9'].map((value) => ({
        afterMs: 130,
        actions: [`write leader x ${value}`],
      })),
      {
        afterMs: 300,
        say: '{follower1} is back. The entries that it needs are gone, so it gets the state itself.',
        actions: ['start follower1'],
      },
    ],
    restMs: 1_300,
  },
  {
    name: usualScene,
    title: 'Leader and Followers',
    watchFor: 'One node leads. When it is gone, the others elect a new one, and writes go on.',
    nodes: 5,
    steps: [
      { afterMs: 0, say: '{leader} leads. Its heartbeats tell the others that it is alive.' },
      {
        afterMs: 300,
        say: 'A write goes to the leader, and from there to all.',
        actions: ['write leader x 1'],
      },
      {
        afterMs: 500,
        say: '{leader} loses its power. Nobody tells the others: they only notice the silence.',
        actions: ['unplug leader'],
      },
      {
        afterMs: 300,
        waitsFor: 'new-leader',
        say: 'A majority has voted for a new leader. It takes writes.',
        actions: ['write now-leader x 2'],
      },
      {
        afterMs: 600,
        say: '{leader} is back. It follows now, and gets what it has missed.',
        actions: ['start leader'],
      },
    ],
    restMs: 1_000,
  },
  {
    name: 'heartbeat',
    title: 'Heartbeat',
    watchFor: 'A short silence means nothing. Only after a long one, the others look for a new leader.',
    nodes: 5,
    steps: [
      { afterMs: 0, say: 'Ten times a second, {leader} tells everybody that it is alive.' },
      {
        afterMs: 300,
        say: '{leader} freezes for a moment. The rings around the others show how long they have heard nothing.',
        actions: ['pause leader'],
      },
      { afterMs: 300, say: 'It is back before anybody has lost patience.', actions: ['start leader'] },
      { afterMs: 500, say: 'It freezes again, and now for longer.', actions: ['pause leader'] },
      {
        afterMs: 0,
        waitsFor: 'new-leader',
        say: 'The first who lost patience asked for votes, and leads now.',
      },
    ],
    restMs: 500,
  },
  {
    name: 'majority-quorum',
    title: 'Majority Quorum',
    watchFor:
      'Three of five nodes are enough to write. Two are not, so two groups can never decide different things.',
    nodes: 5,
    steps: [
      { afterMs: 0, say: 'Two of five nodes are lost.', actions: ['unplug follower1', 'unplug follower2'] },
      { afterMs: 200, say: 'Three are a majority: a write succeeds.', actions: ['write leader x 1'] },
      {
        afterMs: 400,
        say: 'A third one is cut off. Now a write reaches two nodes, and its client waits.',
        actions: ['isolate follower3', 'write leader x 2'],
      },
      {
        afterMs: 350,
        say: 'The links work again, and complete the majority.',
        actions: ['rejoin follower3'],
      },
    ],
    restMs: 500,
  },
  {
    name: 'generation-clock',
    title: 'Generation Clock',
    watchFor:
      'Each leader has a number, its term. By that number, everybody can tell an old leader from the new one.',
    nodes: 5,
    steps: [
      { afterMs: 0, say: '{leader} leads in term 1. Each of its messages says so.' },
      {
        afterMs: 300,
        say: '{leader} is cut off, and what it sends waits in the network. The others elect a new leader, with a higher term.',
        actions: ['isolate leader', 'write leader x 1'],
      },
      {
        afterMs: 0,
        waitsFor: 'new-leader',
        say: 'The links work again. Now the old messages arrive, but their term is over.',
        actions: ['rejoin leader'],
      },
    ],
    restMs: 800,
  },
  {
    name: 'high-water-mark',
    title: 'High-Water Mark',
    watchFor:
      'An entry in a log is only a proposal. It counts when a majority has it: then its cell is filled.',
    nodes: 5,
    callMs: 700,
    steps: [
      { afterMs: 0, say: 'x = 1 is on all nodes, and committed.', actions: ['write leader x 1'] },
      {
        afterMs: 400,
        say: '{leader} and {follower1} are cut off from the other three, and a client writes x = 2 there.',
        actions: ['part leader follower1', 'write leader x 2'],
      },
      {
        afterMs: 0,
        waitsFor: 'new-leader',
        say: 'The other three have a leader of their own. x = 2 stays below the mark: nobody can read it.',
        actions: ['write now-leader x 3'],
      },
      {
        afterMs: 500,
        say: 'The links work again. x = 2 was never committed, so x = 3 takes its place.',
        actions: ['rejoin leader', 'rejoin follower1'],
      },
    ],
    restMs: 1_000,
  },
  {
    name: 'replicated-log',
    title: 'Replicated Log',
    watchFor:
      'All nodes do the same things in the same order, so they all get the same state, also who was away.',
    nodes: 3,
    steps: [
      { afterMs: 0, say: '{follower1} is cut off.', actions: ['isolate follower1'] },
      { afterMs: 100, say: 'It misses some writes.', actions: ['write leader x 1'] },
      { afterMs: 150, actions: ['write leader y 1'] },
      { afterMs: 150, actions: ['write leader x 2'] },
      {
        afterMs: 300,
        say: 'It is back. The leader finds out where its log ends, and sends the rest in order.',
        actions: ['rejoin follower1'],
      },
    ],
    restMs: 900,
  },
  {
    name: 'follower-reads',
    title: 'Follower Reads',
    watchFor:
      'Every node can answer a read. But it first asks how far the leader is, so it never shows an old value.',
    nodes: 3,
    callMs: 500,
    steps: [
      { afterMs: 0, say: 'A client writes x = 1.', actions: ['write leader x 1'] },
      {
        afterMs: 300,
        say: '{follower1} gets a read. It asks the leader up to which entry it must have the log, and then answers itself.',
        actions: ['read follower1 x'],
      },
      {
        afterMs: 500,
        say: '{follower1} is cut off, and x changes. It still has the old value, but does not show it.',
        actions: ['isolate follower1', 'write leader x 2', 'read follower1 x'],
      },
      { afterMs: 700, say: 'With the link, it can answer again.', actions: ['rejoin follower1'] },
      { afterMs: 500, actions: ['read follower1 x'] },
    ],
    restMs: 500,
  },
  {
    name: 'lease',
    title: 'Lease',
    watchFor:
      'A client owns something only while it says that it is alive. When it is gone, the cluster takes it back.',
    nodes: 3,
    steps: [
      {
        afterMs: 0,
        say: 'Ann becomes the owner of a job, for one second.',
        actions: ['lease leader job ann 1'],
      },
      { afterMs: 800, say: 'She renews her lease in time.', actions: ['renew leader job'] },
      {
        afterMs: 300,
        say: 'Now Ann is gone. Nobody has to notice it: her lease ends by itself, and with it her entry.',
      },
      { afterMs: 1_300, say: 'The job is free, and Bob can take it.', actions: ['lease leader job bob 1'] },
    ],
    restMs: 400,
  },
  {
    name: 'state-watch',
    title: 'State Watch',
    watchFor: 'A client need not ask again and again. It is told of each change, in order, and misses none.',
    nodes: 3,
    steps: [
      {
        afterMs: 0,
        say: 'A client of {follower1} wants to know when x changes.',
        actions: ['watch follower1 x'],
      },
      { afterMs: 200, say: 'Somebody else writes x, elsewhere.', actions: ['write leader x 1'] },
      {
        afterMs: 400,
        say: '{follower1} is cut off, and x changes twice. Its client hears nothing, and nothing wrong.',
        actions: ['isolate follower1', 'write leader x 2'],
      },
      { afterMs: 150, actions: ['write leader x 3'] },
      {
        afterMs: 300,
        say: 'With the link, both changes arrive, one after the other.',
        actions: ['rejoin follower1'],
      },
    ],
    restMs: 900,
  },
  {
    name: 'idempotent-receiver',
    title: 'Idempotent Receiver',
    watchFor:
      'A client that got no answer sends its request again. It is in the log twice, and is done once.',
    nodes: 3,
    steps: [
      {
        afterMs: 0,
        say: 'A client numbers its requests. This is the first one.',
        actions: ['once leader x 1 1'],
      },
      {
        afterMs: 400,
        say: 'The second one gets to {leader}, and from there to the others …',
        actions: ['once leader x 2 2'],
      },
      {
        afterMs: 75,
        say: '… but {leader} fails before it can answer. Was x = 2 written? The client cannot know.',
        actions: ['unplug leader'],
      },
      {
        afterMs: 0,
        waitsFor: 'new-leader',
        say: 'Meanwhile, somebody else writes x = 3.',
        actions: ['write now-leader x 3'],
      },
      {
        afterMs: 400,
        say: 'The client repeats its second request. The new leader sees that it was done before: x stays 3.',
        actions: ['once now-leader x 2 2'],
      },
    ],
    restMs: 500,
  },
  {
    name: 'request-pipeline',
    title: 'Request Pipeline',
    watchFor:
      'The leader does not wait for an answer before it sends the next entry. Several are on their way at once.',
    nodes: 3,
    steps: [
      { afterMs: 0, say: 'Five writes, shortly one after the other.', actions: ['write leader a 1'] },
      ...['b', 'c', 'd', 'e'].map((key) => ({ afterMs: 12, actions: [`write leader ${key} 1`] })),
    ],
    restMs: 400,
  },
  {
    name: 'request-batch',
    title: 'Request Batch',
    watchFor: 'Writes that arrive together travel together: one message, and one write to the disk.',
    nodes: 3,
    steps: [
      {
        afterMs: 0,
        say: 'Five clients write at the same moment.',
        actions: ['a', 'b', 'c', 'd', 'e'].map((key) => `write leader ${key} 1`),
      },
    ],
    restMs: 400,
  },
]
