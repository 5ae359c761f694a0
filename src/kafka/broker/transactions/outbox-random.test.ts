// Transactions with keys and records, with every step in any order. Each node believes that it leads all partition groups,
// knows only the beginning of each log, and may get no response. Nodes restart between any two steps.

import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as otherWork } from 'node:timers/promises'
import { localOutbox, replicaOf } from '../../../../test/support/broker/local-groups.ts'
import { openTestCore } from '../../../../test/support/etcd-core.ts'
import { silentLogger } from '../../../base/io/index.ts'
import { createNodeTime } from '../../../base/platform/index.ts'
import {
  type ErrorCode,
  emptyBytes,
  QuorateError,
  SeededRandom,
  utf8Encode,
} from '../../../base/util/index.ts'
import { type Applied, everyKey, plainRange, type TransactionOperation } from '../../../etcd/mvcc/index.ts'
import { catalogOf, type TransactRecords } from '../../../etcd/server/index.ts'
import { recordTransactions } from '../../../server/wiring/index.ts'
import { readRecords } from '../../codec/index.ts'
import { type EventCommand, EventLog, type EventResult, encodeEventCommand } from '../../state/index.ts'
import { partitionName, type Topic } from '../contract/contract.ts'
import type { Replica } from '../partitions/group-access.ts'
import { Traffic } from '../partitions/traffic.ts'
import { Outbox } from './outbox.ts'

const topic: Topic = { name: 'orders', id: 'orders', partitions: [1, 2, 1], configuration: {} }
const groups = [0, 1, 2]
const seeds = Array.from({ length: 20 }, (_, i) => i + 1)
const steps = 400

/** A command that a node has proposed and that is not yet committed. */
interface Proposal {
  readonly node: Node
  readonly group: number
  readonly command: Uint8Array
  resolve(applied: { result: unknown; index: number; term: number }): void
  reject(error: QuorateError): void
}
interface Entry {
  readonly command: Uint8Array
  readonly term: number
  /** Undefined: nobody waits for its result. */
  proposal: Proposal | undefined
}

/** The committed logs of all groups, and what is on its way to them. */
class Logs {
  readonly entries: readonly Entry[][] = groups.map(() => [])
  proposals: Proposal[] = []
  term = 1
  timeMs = 0

  commit(proposal: Proposal, hasResponse: boolean): void {
    this.proposals = this.proposals.filter((other) => other !== proposal)
    const { group, command } = proposal
    this.entries[group]?.push({ command, term: this.term, proposal: hasResponse ? proposal : undefined })
    if (!hasResponse) proposal.reject(new QuorateError('outcome-unknown', ''))
  }
}

/** The replicas of one node. They are behind the logs, but never wrong. */
class Node {
  readonly core = openTestCore()
  readonly #logs: Logs
  readonly #events = groups.map(() => new EventLog({ recentBytesMax: 1_000_000, appended: () => undefined }))
  #waiters: { readonly isReached: () => boolean; readonly resolve: () => void }[] = []
  /** The view of the node, for all partition groups. */
  isLeader = true
  outbox: Outbox
  readonly #group: Parameters<typeof catalogOf>[0] = {
    // The topic never changes, so a node that is behind knows it too.
    readBarrier: async () => undefined,
    propose: async (command) => {
      const { result, ...position } = await this.#propose(0, command)
      return { ...position, result: result as Applied }
    },
  }

  constructor(logs: Logs) {
    this.#logs = logs
    this.outbox = this.#createOutbox()
    // A process that has ended is no longer called.
    this.core.catalog.onChange((names) => this.outbox.changed(names))
  }

  get transact(): TransactRecords {
    return recordTransactions({ outbox: this.outbox, group: this.#group, catalog: this.core.catalog })
  }

  /** The new process has the same replicas, and nobody waits for a response. */
  restart(): void {
    this.#logs.proposals = this.#logs.proposals.filter(({ node }) => node !== this)
    for (const entry of this.#logs.entries.flat())
      if (entry.proposal?.node === this) entry.proposal = undefined
    this.#waiters = []
    this.outbox = this.#createOutbox()
  }

  /** Applies the next entry of a group. Returns whether there was one. */
  apply(group: number): boolean {
    const machine = group === 0 ? this.core : this.#log(group)
    const index = machine.appliedIndex + 1
    const entry = this.#logs.entries[group]?.[index - 1]
    if (entry === undefined) return false
    const { command, term, proposal } = entry
    const result = machine.apply({ index, term, timeMs: 1, command })
    if (proposal?.node === this) proposal.resolve({ result, index, term })
    for (const { isReached, resolve } of this.#waiters) if (isReached()) resolve()
    return true
  }

  values(partition: number): string[] {
    const log = this.#log(topic.partitions[partition] ?? 0)
    const batches = log.readRecent(partitionName(topic, partition), 0, 1_000_000) ?? []
    return batches.flatMap((batch) => readRecords(batch).map(({ value }) => new TextDecoder().decode(value)))
  }

  #log(group: number): EventLog {
    return this.#events[group] ?? assert.fail(`there is no group ${group}`)
  }

  #propose(group: number, command: Uint8Array): Promise<{ result: unknown; index: number; term: number }> {
    return new Promise((resolve, reject) => {
      this.#logs.proposals.push({ node: this, group, command, resolve, reject })
    })
  }

  #createOutbox(): Outbox {
    const partitionGroup = (number: number): Replica =>
      replicaOf(number, this.#log(number), {
        isReady: this.isLeader,
        propose: async <Kind extends EventResult['kind']>(command: EventCommand) =>
          (await this.#propose(number, encodeEventCommand(command))).result as Extract<
            EventResult,
            { kind: Kind }
          >,
        waitApplied: (isReached) =>
          new Promise((resolve) => {
            if (isReached()) resolve()
            else this.#waiters.push({ isReached, resolve })
          }),
      })
    return new Outbox({
      catalog: catalogOf(this.#group, this.core, createNodeTime()),
      time: { monotonicMs: () => this.#logs.timeMs, wallMs: () => 0 },
      logger: silentLogger,
      traffic: new Traffic(),
      ...localOutbox(topic, partitionGroup),
      segmentsOf: () => ({ segmentBytesMax: 1_000_000 }),
    })
  }
}

for (const seed of seeds)
  test(`seed ${seed}: a key and its records have the same outcome, whatever the order of all steps is`, async () => {
    const random = new SeededRandom(seed)
    const logs = new Logs()
    const nodes = [new Node(logs), new Node(logs), new Node(logs)]
    const sent = new Map<string, readonly number[]>()
    const ends = new Map<string, 'answered' | ErrorCode>()
    const send = (node: Node): void => {
      const key = `k${sent.size}`
      const partitions = topic.partitions.map((_, i) => i).filter(() => random.chance(0.5))
      const chosen = [...partitions, 0].slice(0, 2)
      sent.set(key, chosen)
      const records = chosen.map((partition) => ({ topic: topic.name, partition, value: utf8Encode(key) }))
      node.transact(putOf(key), records, { timeoutMs: 1 }).then(
        () => ends.set(key, 'answered'),
        (error: unknown) =>
          ends.set(key, error instanceof QuorateError ? error.code : assert.fail(`${error}`)),
      )
    }
    for (let step = 0; step < steps; step++) {
      const node = random.pick(nodes)
      const draw = random.unit()
      if (draw < 0.1) send(node)
      else if (draw < 0.45) node.apply(random.pick(groups))
      else if (draw < 0.55) node.outbox.poll()
      else if (draw < 0.57) node.restart()
      else if (draw < 0.58) logs.term++
      else if (draw < 0.6) node.isLeader = random.chance(0.7)
      else if (logs.proposals.length > 0) {
        const proposal = random.pick(logs.proposals)
        if (random.chance(0.9)) logs.commit(proposal, random.chance(0.8))
        else {
          logs.proposals = logs.proposals.filter((other) => other !== proposal)
          proposal.reject(new QuorateError('outcome-unknown', ''))
        }
      }
      await otherWork()
    }
    // The group has no leader now, so every node does the rest.
    for (const node of nodes) node.isLeader = false
    for (let isOver = false; !isOver; logs.timeMs += 500) {
      for (const proposal of logs.proposals) logs.commit(proposal, true)
      for (const node of nodes) for (const group of groups) while (node.apply(group));
      for (const node of nodes) node.outbox.poll()
      await otherWork()
      isOver = logs.proposals.length === 0 && nodes.every(({ core }) => core.catalog.entries('').length === 0)
    }
    for (const node of nodes) {
      const keys = keysOf(node)
      for (const partition of topic.partitions.keys()) {
        const expected = keys.flatMap(
          (key) =>
            sent
              .get(key)
              ?.filter((each) => each === partition)
              .map(() => key) ?? [],
        )
        assert.deepEqual(node.values(partition), expected, `partition ${partition}`)
      }
      for (const [key, end] of ends)
        if (end === 'answered') assert.ok(keys.includes(key), `${key} has happened`)
    }
    assert.ok([...ends.values()].includes('answered'))
  })

function putOf(key: string): TransactionOperation {
  const flags = { previous: false, ignoreValue: false, ignoreLease: false, lease: 0n }
  const put = { kind: 'put', key: utf8Encode(key), value: emptyBytes, ...flags } as const
  return { kind: 'transaction', compare: [], success: [put], failure: [] }
}

/** The keys in the order of their revisions. */
function keysOf({ core }: Node): string[] {
  const range = { ...plainRange(everyKey), sortTarget: 'mod', sortOrder: 'ascend' } as const
  const slices = core.range(range)
  let slice = slices.next()
  while (slice.done !== true) slice = slices.next()
  assert.ok(slice.value.kind === 'range')
  return slice.value.pairs.map(({ key }) => new TextDecoder().decode(key))
}
