import { isQuorateError } from '../../../base/util/index.ts'
import type { Broker } from '../../broker/index.ts'

/** After this time the node responds with what it knows. Clients retry when a topic is unknown. */
const confirmTimeoutMs = 500

/** Resolves with whether this node knows every topic and configuration that was acknowledged before. */
export async function catchUpCatalog(broker: Broker): Promise<boolean> {
  try {
    await broker.confirmCatalog(confirmTimeoutMs)
    return true
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}
