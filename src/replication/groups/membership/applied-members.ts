import type { Logger } from '../../../base/io/index.ts'
import { assert, formatId, type NodeId } from '../../../base/util/index.ts'
import { type Configuration, decodeConfiguration, type Entry, type RaftNode } from '../../raft/index.ts'
import { type MemberList, memberListOf } from './members.ts'
import { findMember } from './membership.ts'

export interface AppliedMembersOptions {
  readonly raft: RaftNode
  readonly logger: Logger
  /** The configurations in the snapshot and the log, oldest first. */
  readonly configurations: readonly { readonly index: number; readonly configuration: Configuration }[]
  readonly appliedIndex: number
  /** `--force-new-cluster` made the newest configuration. It counts before it is applied: this node is the only voter. */
  readonly isForced: boolean
  /** Receives the members to which this node must be connected. */
  updatePeers(list: MemberList): void
}

/**
 * The member list of the last applied configuration. APIs show this list, and changes start from it.
 *
 * Connections need more: they follow the newest configuration in the log, applied or not.
 */
export class AppliedMembers {
  readonly #options: AppliedMembersOptions
  #index: number
  #configuration: Configuration
  #list: MemberList
  /** True until the forced configuration is applied. */
  #isForced: boolean

  constructor(options: AppliedMembersOptions) {
    this.#options = options
    const { configurations, appliedIndex } = options
    const newest = configurations.findLast(({ index }) => index <= appliedIndex) ?? configurations[0]
    assert(newest !== undefined, 'a group starts with a configuration, which may be empty')
    this.#index = newest.index
    this.#configuration = newest.configuration
    this.#list = memberListOf(newest.configuration)
    this.#isForced = options.isForced
  }

  /** Index of the entry with `configuration`. */
  get index(): number {
    return this.#index
  }

  get configuration(): Configuration {
    return this.#configuration
  }

  get list(): MemberList {
    return this.#list
  }

  /**
   * The applied configuration and all later ones in the log. Raft uses the last one, but a truncation can make any of them the
   * last. After a start, even committed ones can be unapplied until the group has a leader.
   */
  get possible(): readonly Configuration[] {
    const later = this.#options.raft.configurations.filter(({ index }) => index > this.#index)
    return [this.#configuration, ...later.map(({ configuration }) => configuration)]
  }

  /** Ids of removed members, whose connections are refused. */
  get removed(): readonly NodeId[] {
    return this.#isForced ? memberListOf(this.#options.raft.configuration).removed : this.#list.removed
  }

  apply(entry: Entry): void {
    this.replace(entry.index, decodeConfiguration(entry.payload))
    this.#options.logger.log('info', 'members-changed', {
      index: entry.index,
      members: this.#list.members.map((member) => formatId(member.id)).join(','),
      voters: this.#configuration.voters.map(formatId).join(','),
      outgoing: this.#configuration.outgoing.map(formatId).join(','),
      clusterVersion: this.#list.clusterVersion,
    })
  }

  /** Replaces the configuration with the one in an applied entry or in an installed snapshot. */
  replace(index: number, configuration: Configuration): void {
    this.#index = index
    this.#configuration = configuration
    this.#list = memberListOf(configuration)
    this.#isForced = false
    this.updatePeers()
  }

  /** Connects to all members in the newest list. Members that it removes stay connected until that change is applied. */
  updatePeers(): void {
    const newest = memberListOf(this.#options.raft.configuration)
    const { members, leaving } = this.#list
    const others = this.#isForced ? [] : [...newest.leaving, ...members, ...leaving]
    const isLeaving = (member: { id: NodeId }, i: number): boolean =>
      findMember(newest, member.id) === undefined && others.findIndex(({ id }) => id === member.id) === i
    this.#options.updatePeers({ ...newest, leaving: others.filter(isLeaving) })
  }
}
