import { type Address, sleep } from '../../../base/io/index.ts'
import { type ClusterId, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { NodeOptions } from '../contract/index.ts'
import { askOne, listenAsNotFounded } from '../peers/index.ts'
import { dialledAddresses, type YouAre } from '../wire/index.ts'

/**
 * With `--initial-cluster-state auto`, a node without data asks the other initial members whether their cluster exists. It may
 * found one only if all of them say that it does not. A majority would not do: two members that have lost their disks would
 * found a second cluster while the third, with all data, is away.
 */

type FindOptions = Pick<
  NodeOptions<unknown>,
  | 'network'
  | 'time'
  | 'logger'
  | 'name'
  | 'peerUrls'
  | 'listenPeerAddresses'
  | 'initialCluster'
  | 'dialAddresses'
>

/** What one member says, or the reason to wait for it. */
type Verdict = YouAre | 'agrees' | { readonly obstacle: string }

/** How long to wait for the other members. The machines of a new cluster can start minutes apart. */
const waitMsMax = 600_000
const retryMs = 200
const logEveryMs = 10_000

/**
 * Resolves with what a running cluster knows of this node, or with undefined if the cluster `planned` may be founded. Without
 * `planned`, this node is no initial member, and can only join. Errors: `handshake-refused` if a running cluster lacks this
 * node; `no-leader` after ten minutes; `address-in-use`, `address-invalid`.
 */
export async function findCluster(
  options: FindOptions,
  planned: ClusterId | undefined,
): Promise<YouAre | undefined> {
  const { network, time, listenPeerAddresses: addresses } = options
  const listener =
    planned === undefined
      ? undefined
      : await listenAsNotFounded({ network, time, addresses }, { plannedClusterId: planned })
  try {
    return await askUntilDecided(options, planned)
  } finally {
    await listener?.close()
  }
}

async function askUntilDecided(
  options: FindOptions,
  planned: ClusterId | undefined,
): Promise<YouAre | undefined> {
  const { time, logger, initialCluster, dialAddresses } = options
  const others = initialCluster.filter(({ name }) => name !== options.name)
  const endMs = time.monotonicMs() + waitMsMax
  for (let logMs = time.monotonicMs(); ; await sleep(time, retryMs)) {
    const verdicts = await Promise.all(
      others.map(({ name, peerUrls }) =>
        askMember(options, dialledAddresses(peerUrls, dialAddresses.get(name)), planned),
      ),
    )
    const obstacles: string[] = []
    for (const [at, verdict] of verdicts.entries()) {
      if (verdict === 'agrees') continue
      if ('nodeId' in verdict) return verdict
      obstacles.push(`${others[at]?.name}: ${verdict.obstacle}`)
    }
    if (obstacles.length === 0) return undefined
    const cause = `this node has no data, and needs a running cluster or all initial members (${obstacles.join('; ')})`
    if (time.monotonicMs() >= endMs) throw new QuorateError('no-leader', cause)
    if (time.monotonicMs() < logMs) continue
    logger.log('info', 'waiting-for-members', { cause })
    logMs = time.monotonicMs() + logEveryMs
  }
}

async function askMember(
  { network, time, peerUrls }: FindOptions,
  addresses: readonly Address[],
  planned: ClusterId | undefined,
): Promise<Verdict> {
  let obstacle = 'it has no address'
  for (const address of addresses) {
    try {
      const response = await askOne({ network, time, request: { peerUrls } }, address)
      if ('nodeId' in response) return response
      if (planned === undefined) return { obstacle: 'its cluster has not started yet' }
      if (response.plannedClusterId === planned) return 'agrees'
      return { obstacle: 'it has another --initial-cluster or --initial-cluster-token' }
    } catch (error) {
      if (!isQuorateError(error) || error.code === 'handshake-refused') throw error
      obstacle = error.message
    }
  }
  return { obstacle }
}
