import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError, noNode } from '../../base/util/index.ts'
import { clusterVersionMin } from './contract/index.ts'
import type { ReplicatedGroup } from './replica/index.ts'
import { normalizeUrl } from './wire/index.ts'

const callOptions = { timeoutMs: 5_000 }
const retryMs = 500

interface PublishOptions {
  readonly time: Time
  readonly logger: Logger
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly directoryId: bigint
  readonly commandVersion: number
  clientUrls(): readonly string[]
  isStopping(): boolean
  failed(error: unknown): void
}

/** Writes this node's name, client URLs and data directory into the member list of group 0. Retries until that is done. */
export function publishMember<Result>(
  group: ReplicatedGroup<Result>,
  options: PublishOptions,
  delayMs = 0,
): void {
  options.time.startTimer(delayMs, () => {
    if (options.isStopping()) return
    publishOnce(group, options).catch((error: unknown) => {
      if (options.isStopping()) return
      if (isQuorateError(error) && error.code !== 'data-wiped') publishMember(group, options, retryMs)
      else options.failed(error)
    })
  })
}

async function publishOnce<Result>(group: ReplicatedGroup<Result>, options: PublishOptions): Promise<void> {
  const { name, peerUrls, directoryId, commandVersion, logger } = options
  await group.waitApplied(() => group.leader !== noNode, callOptions)
  await group.publish({ name, clientUrls: options.clientUrls(), directoryId, commandVersion }, callOptions)
  // The only member of a cluster takes a changed peer URL from its flags, because no other member can report it.
  const isAlone = group.members().every(({ id }) => id === group.nodeId)
  if (isAlone && peerUrls.length > 0)
    await group.updateMember(group.nodeId, peerUrls.map(normalizeUrl), callOptions)
  logger.log('info', 'member-published', { name })
  // `publish` has not raised the version if this member's record was unchanged, or if the leader runs 0.3.0. Once it is raised,
  // earlier releases refuse this directory.
  await group.changes.raiseVersion(Math.min(commandVersion, clusterVersionMin), callOptions)
}
