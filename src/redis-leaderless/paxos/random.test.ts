import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import {
  type Acceptor,
  type Ballot,
  handle,
  type Known,
  newAcceptor,
  noBallot,
  outcomeOf,
  Proposer,
  type Reply,
  type Request,
  type Step,
  survey,
} from './index.ts'

/** A list to which every change appends its name: its elements by their positions. */
type List = ReadonlyMap<number, string>

const join = (...lists: readonly List[]): List => new Map(lists.flatMap((list) => [...list]))

interface Member {
  acceptor: Acceptor<List>
  data: List
}

/** A client that appends a name once, with as many rounds as it takes. */
interface Change {
  readonly name: string
  /** The positions that its attempts have proposed. */
  readonly sent: { readonly ballot: Ballot; readonly position: number }[]
  proposer: Proposer<List, List>
  ballot: Ballot
  above: Ballot
  result: 'open' | 'beaten' | 'made' | 'unknown'
  position: number
}

/** A client that reads the list from one node after the other. */
interface Read {
  /** How many confirmed elements there were when it began. */
  readonly atLeast: number
  readonly members: number[]
  readonly answers: Known<List, List>[]
}

type Message = { readonly change: Change; readonly ballot: Ballot; readonly member: number } & (
  | { readonly request: Request<List> }
  | { readonly reply: Reply<List>; readonly found: List }
)

/** Nodes and proposers whose messages are lost, repeated and delivered in any order. */
class World {
  readonly members: Member[]
  readonly changes: Change[] = []
  /** How many elements are confirmed or were read. */
  confirmed = 0
  settledReads = 0
  readonly #random: SeededRandom
  readonly #messages: Message[] = []
  readonly #reads: Read[] = []
  /** Every element that a node ever had. */
  readonly #elements = new Map<number, string>()

  constructor(random: SeededRandom, memberCount: number) {
    this.#random = random
    this.members = Array.from({ length: memberCount }, () => ({ acceptor: newAcceptor, data: new Map() }))
  }

  begin(): Change {
    const [ballot, proposer] = [noBallot, new Proposer<List, List>(noBallot, votersOf(this.members.length))]
    const name = `change ${this.changes.length}`
    const change: Change = {
      name,
      ballot,
      proposer,
      sent: [],
      above: noBallot,
      result: 'beaten',
      position: 0,
    }
    this.changes.push(change)
    this.attempt(change)
    return change
  }

  /** Another attempt to make the change. */
  attempt(change: Change): void {
    const counter = Math.max(change.above.counter, change.ballot.counter) + this.#random.between(1, 3)
    change.ballot = { counter, proposer: this.changes.indexOf(change) + 1 }
    change.proposer = new Proposer(change.ballot, votersOf(this.members.length))
    change.result = 'open'
    this.#send(change, change.proposer.prepare)
  }

  beginRead(): void {
    const members = this.members.map((_, member) => member).sort(() => this.#random.unit() - 0.5)
    this.#reads.push({
      atLeast: this.confirmed,
      members: members.slice(0, Math.floor(members.length / 2) + 1),
      answers: [],
    })
  }

  get isQuiet(): boolean {
    return this.#messages.length === 0
  }

  /** Delivers one message, or asks one node for a read. */
  step(lossRate: number): void {
    if (this.#reads.length > 0 && this.#random.chance(0.1)) this.#continueRead()
    const index = this.#random.between(0, this.#messages.length)
    const message = present(this.#messages[index], 'a message')
    if (!this.#random.chance(lossRate / 2)) this.#messages.splice(index, 1)
    if (this.#random.chance(lossRate)) return
    const { change, ballot, member } = message
    if ('request' in message) {
      this.#messages.push({ change, ballot, member, ...this.#handle(member, message.request) })
    } else if (ballot === change.ballot && change.result === 'open') {
      this.#take(change, change.proposer.receive(BigInt(member), message.reply, message.found))
    }
  }

  #continueRead(): void {
    const at = this.#random.between(0, this.#reads.length)
    const { members, answers, atLeast } = present(this.#reads[at], 'a read')
    const { acceptor, data } = present(this.members[members.pop() ?? -1], 'a member')
    answers.push({ ...acceptor, found: data })
    if (members.length > 0) return
    this.#reads.splice(at, 1)
    const { found, last, open } = survey(answers)
    const { size } = join(...found)
    if (open !== undefined || last === undefined || found.some((one) => one.size < size)) return
    assert(size >= atLeast, `a read sees ${size} elements of ${atLeast}`)
    this.confirmed = Math.max(this.confirmed, size)
    this.settledReads++
  }

  #handle(number: number, request: Request<List>): { reply: Reply<List>; found: List } {
    const member = present(this.members[number], 'a member')
    const found = member.data
    if (request.kind === 'commit') member.data = join(member.data, request.proposal.value)
    const { acceptor, reply } = handle(member.acceptor, request)
    member.acceptor = acceptor
    for (const [position, name] of member.data) {
      assert.equal(this.#elements.get(position) ?? name, name, `two changes have the position ${position}`)
      this.#elements.set(position, name)
    }
    return { reply, found }
  }

  #take(change: Change, step: Step<List, List>): void {
    if (step.kind === 'beaten') {
      change.above = step.above
      change.result = 'beaten'
    } else if (step.kind === 'chosen') {
      change.result = 'made'
      change.position = present(
        change.sent.find(({ ballot }) => ballot === change.ballot),
        'an attempt',
      ).position
      this.confirmed = Math.max(this.confirmed, change.position)
      for (const proposal of this.#proposals.filter(({ ballot }) => ballot === change.ballot))
        this.#send(change, { kind: 'commit', proposal })
    } else if (step.kind === 'prepared') {
      const data = join(...step.found, step.open ?? new Map())
      const outcomes = change.sent.map(({ ballot }) => outcomeOf(ballot, step.last))
      if (outcomes.includes('unknown')) {
        change.result = 'unknown'
        return
      }
      const made = change.sent[outcomes.indexOf('made')]
      const position = made?.position ?? data.size + 1
      const own = made === undefined ? new Map([[position, change.name]]) : new Map()
      change.sent.push({ ballot: change.ballot, position })
      const request = change.proposer.propose(join(step.open ?? new Map(), own))
      this.#proposals.push(request.proposal)
      this.#send(change, request)
    }
  }

  readonly #proposals: Extract<Request<List>, { proposal: unknown }>['proposal'][] = []

  #send(change: Change, request: Request<List>): void {
    for (const member of this.members.keys()) {
      this.#messages.push({ change, ballot: change.ballot, member, request })
    }
  }
}

test('each change happens once and sees all earlier ones, whatever is lost, repeated or late', () => {
  let [made, retried, settledReads] = [0, 0, 0]
  const runs = isThorough ? 3_000 : 100
  for (let seed = 1; seed <= runs; seed++) {
    const random = new SeededRandom(seed)
    const world = new World(random, random.pick([3, 5]))
    const lossRate = random.pick([0, 0.05, 0.3])
    try {
      for (let left = 12; left > 0;) {
        if (random.chance(0.02)) world.beginRead()
        const open = world.changes.filter(({ result }) => result === 'beaten')
        if (open.length > 0 && random.chance(0.1)) world.attempt(random.pick(open))
        else if (world.isQuiet || random.chance(0.02)) {
          world.begin()
          left--
        } else world.step(lossRate)
      }
      while (!world.isQuiet) world.step(lossRate)

      // Nothing is lost: the next change, on a quiet network, follows all that were confirmed.
      const last = finish(world)
      const list = [...join(...world.members.map(({ data }) => data)).values()]
      assert.equal(new Set(list).size, list.length, 'a change has happened twice')
      assert.equal(last.position, list.length)
      for (const { name, result, position } of world.changes) {
        if (result === 'made') assert.equal(list.indexOf(name) >= 0, true, `${name} at ${position} is lost`)
      }
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
    made += world.changes.filter(({ result }) => result === 'made').length
    retried += world.changes.filter(({ result, sent }) => result === 'made' && sent.length > 1).length
    settledReads += world.settledReads
  }
  const counts = `${made} made, ${retried} of them with several attempts, ${settledReads} reads`
  assert(made > 6 * runs && retried > runs / 4 && settledReads > runs / 4, counts)
})

/** Tries until a change succeeds, without loss. */
function finish(world: World): Change {
  const change = world.begin()
  for (let tries = 0; tries < 20; tries++) {
    while (!world.isQuiet) world.step(0)
    if (change.result === 'made') return change
    world.attempt(change)
  }
  return assert.fail('no change succeeds')
}

test('two proposers that were both interrupted leave one value, which the next one finds', () => {
  const acceptors = Array.from({ length: 5 }, (): Acceptor<string> => newAcceptor)
  const ask = (member: number, request: Request<string>): Reply<string> => {
    const { acceptor, reply } = handle(present(acceptors[member], 'a member'), request)
    acceptors[member] = acceptor
    return reply
  }
  const [first, second, third] = [1, 2, 3].map((counter) => ({ counter, proposer: counter }))
  assert(first !== undefined && second !== undefined && third !== undefined)
  const accept = (ballot: Ballot, value: string): Request<string> => ({
    kind: 'accept',
    proposal: { ballot, value, earlier: [] },
  })
  // The first reaches one node with its value, the second another one.
  for (const member of [0, 1, 2]) ask(member, { kind: 'prepare', ballot: first })
  ask(0, accept(first, 'first'))
  for (const member of [2, 3, 4]) ask(member, { kind: 'prepare', ballot: second })
  ask(4, accept(second, 'second'))
  assert.deepEqual(ask(2, accept(first, 'first')), { kind: 'refused', promised: second })

  const proposer = new Proposer<string, string>(third, votersOf(5))
  const steps = [0, 3, 4].map((member) => proposer.receive(BigInt(member), ask(member, proposer.prepare), ''))
  const step = steps.at(-1)
  assert(step?.kind === 'prepared')
  assert.equal(step.open, 'second')
  assert.deepEqual(
    [first, second].map((ballot) => outcomeOf(ballot, step.last)),
    ['lost', 'made'],
  )
})

test('during a rebalance, a change needs a majority of the old replicas and one of the new', () => {
  const proposer = new Proposer<string, string>({ counter: 1, proposer: 1 }, [
    [1n, 2n, 3n],
    [3n, 4n, 5n],
  ])
  const promised = { kind: 'promised', last: undefined, isCommitted: false } as const
  const prepared = [1n, 2n, 3n, 4n].map((member) => proposer.receive(member, promised, '').kind)
  assert.deepEqual(prepared, ['wait', 'wait', 'wait', 'prepared'])
  proposer.propose('change')
  const accepted = [3n, 4n, 5n, 1n].map((member) => proposer.receive(member, { kind: 'accepted' }).kind)
  assert.deepEqual(accepted, ['wait', 'wait', 'wait', 'chosen'])
})

test('an acceptor that adopts a proposal keeps it, even below its promise', () => {
  const [low, high] = [1, 2].map((counter) => ({ counter, proposer: 1 })) as [Ballot, Ballot]
  const proposal = { ballot: low, value: 'chosen', earlier: [] }
  const { acceptor } = handle<string>(newAcceptor, { kind: 'prepare', ballot: high })
  const adopted = handle(acceptor, { kind: 'adopt', proposal }).acceptor
  assert.deepEqual(adopted, { promised: high, last: proposal, isCommitted: false })
  const older = { ballot: noBallot, value: 'older', earlier: [] }
  assert.equal(handle(adopted, { kind: 'adopt', proposal: older }).acceptor, adopted)
})

function votersOf(count: number): readonly (readonly bigint[])[] {
  return [Array.from({ length: count }, (_, member) => BigInt(member))]
}
