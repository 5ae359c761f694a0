import { assert, present, utf8Encode } from '../../../src/base/util/index.ts'
import type { MemberStatus, SplitRule } from '../../../src/cluster/swim/contract.ts'
import { allAreRight, TestCluster, type TestMember } from './cluster.ts'

/**
 * Commands of the case files. Time passes only in `cluster`, `pass` and `settle`, which print what has changed in the views
 * of the members: `3 failed for 1 2 4`.
 *
 *   cluster <count> [rule=<split rule>]  starts members 1 to <count>; 1, 2 and 3 are the seeds
 *   pass <seconds>                       settle              time passes until all views are right. What was suspected only
 *                                                            for a while depends on chance, so it is not printed
 *   start <id> [address]                 kill <id ...>       pause <id>          resume <id>
 *   cut <a>><b> ...                      one-way             split <ids> <ids>   such as 1,2 3,4,5
 *   heal                                 all links work again
 *   leave <id>                           remove <by> <id>    set <id> <key> <value>
 *   status                               what the running members think; equal views are one line
 *   entries <id>                         the entries of a member, as the others know them
 */
export class Story {
  readonly #cluster = new TestCluster(1)

  run(name: string, args: readonly string[]): string {
    const command = this.#commands[name]
    assert(command !== undefined, `unknown command in a case file: ${name}`)
    return command(args) ?? ''
  }

  readonly #commands: Readonly<Record<string, (args: readonly string[]) => string | undefined>> = {
    cluster: ([count, rule = 'rule=keep-all']) => {
      this.#cluster.splitRule = rule.slice('rule='.length) as SplitRule
      this.#cluster.startAll(Number(count))
      this.#cluster.until('all know each other', 20_000, () => allAreRight(this.#cluster))
      this.#cluster.events.length = 0
      return `${count} members know each other`
    },
    pass: ([seconds]) => {
      this.#cluster.pass(Number(seconds) * 1000)
      return this.#takeEvents()
    },
    settle: () => {
      this.#cluster.until('all views are right', 60_000, () => allAreRight(this.#cluster))
      const { events } = this.#cluster
      const lasting = events.filter(({ kind }) => kind !== 'suspected' && kind !== 'recovered')
      events.splice(0, events.length, ...lasting)
      return this.#takeEvents()
    },
    start: ([id = '', address]) => void this.#cluster.start(Number(id), address),
    kill: (ids) => void ids.map((id) => this.#cluster.kill(Number(id))),
    pause: ([id]) => void this.#cluster.pause(Number(id)),
    resume: ([id]) => void this.#cluster.resume(Number(id)),
    cut: (links) => void links.map((link) => this.#cluster.cuts.add(link)),
    split: ([left, right]) => void this.#cluster.split(idsOf(left), idsOf(right)),
    heal: () => void this.#cluster.cuts.clear(),
    leave: ([id]) => this.#do(id, (member) => member.gossip.leave(this.#cluster.nowMs)),
    remove: ([by, id]) =>
      this.#do(by, (member) => member.gossip.remove(BigInt(Number(id)), this.#cluster.nowMs)),
    set: ([id, key = '', value = '']) =>
      this.#do(id, (member) => member.gossip.setEntry(key, utf8Encode(value), this.#cluster.nowMs)),
    status: () => this.#status(),
    entries: ([id]) => this.#entries(BigInt(Number(id))),
  }

  #do(
    id: string | undefined,
    input: (member: TestMember) => ReturnType<TestMember['gossip']['tick']>,
  ): undefined {
    const member = this.#cluster.member(Number(id))
    this.#cluster.do(member, () => input(member))
  }

  /** One line for each thing that happened, by member. For each member it is the order in which it first did. */
  #takeEvents(): string {
    const seenBy = new Map<string, Set<bigint>>()
    for (const { kind, id, by } of this.#cluster.events.splice(0)) {
      const what = `${id} ${kind === 'entriesChanged' ? 'changed its entries' : kind}`
      const members = seenBy.get(what) ?? new Set()
      seenBy.set(what, members.add(by))
    }
    const lines = [...seenBy].map(([what, by]) => `${what} for ${listOf(by)}`)
    return lines.sort((left, right) => Number.parseInt(left, 10) - Number.parseInt(right, 10)).join('\n')
  }

  #status(): string {
    return this.#grouped((member) => {
      const { gossip } = member
      const byStatus = Map.groupBy(gossip.members(this.#cluster.nowMs), ({ status }) => status)
      const statuses: MemberStatus[] = ['alive', 'suspected', 'failed', 'left', 'removed']
      const lists = statuses.flatMap((status) => {
        const members = byStatus.get(status) ?? []
        return members.length === 0 ? [] : [`${status} ${listOf(members.map(({ id }) => id))}`]
      })
      const coordinator = gossip.coordinator === 0n ? 'no coordinator' : `coordinator ${gossip.coordinator}`
      return [...lists, coordinator, gossip.goesOn ? 'goes on' : 'stops'].join(', ')
    })
  }

  #entries(id: bigint): string {
    return this.#grouped((member) => {
      const view = member.gossip.members(this.#cluster.nowMs).find((known) => known.id === id)
      const entries = [...present(view, 'the member is known').entries]
      return entries.map(([key, value]) => `${key}=${new TextDecoder().decode(value)}`).join(' ')
    })
  }

  #grouped(describe: (member: TestMember) => string): string {
    const groups = Map.groupBy(this.#cluster.running, describe)
    return [...groups].map(([text, members]) => `${listOf(members.map(({ id }) => id))}: ${text}`).join('\n')
  }
}

function idsOf(list = ''): number[] {
  return list.split(',').map(Number)
}

function listOf(ids: Iterable<bigint>): string {
  return [...ids].sort((left, right) => Number(left - right)).join(' ')
}
