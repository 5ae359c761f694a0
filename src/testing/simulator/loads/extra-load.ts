import type { SeededRandom } from '../../../base/util/index.ts'
import type { ConsistentSession } from '../clients/index.ts'
import type { ClusterNode, SimulatedCluster } from '../cluster/index.ts'

/** What `ConsistentLoad` gives the clients of a `RedisExtra`. */
export interface ExtraSetup {
  readonly cluster: SimulatedCluster
  readonly random: SeededRandom
  isStopped(): boolean
  /** Picks a server that runs, if there is one. */
  pickServing(): ClusterNode | undefined
  /** Connects to a node. Resolves with undefined if that fails. */
  connect(node: ClusterNode | undefined, patienceMs: number): Promise<ConsistentSession | undefined>
}

/** Calls `act` again and again until the load stops, on a connection to a server that changes now and then. */
export async function keepActing(
  { cluster: { scheduler }, random, isStopped, pickServing, connect }: ExtraSetup,
  thinkMs: number,
  act: (session: ConsistentSession) => Promise<void>,
): Promise<void> {
  let session: ConsistentSession | undefined
  while (!isStopped()) {
    if (random.chance(0.2)) session?.connection.close('the client moves')
    if (session?.connection.isClosed !== false)
      session = await connect(pickServing(), random.pick([500, 2_000]))
    if (session !== undefined) await act(session)
    await scheduler.wait(2 * thinkMs * random.unit())
  }
  session?.connection.close('the client ends')
}
