import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { accessRules, type KafkaClient } from '../../kafka/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'

/**
 * Tells an empty list from a missing login: an anonymous client also gets empty lists, but may not read the ACLs. Error:
 * `permission-denied`, with the name of the list.
 */
export async function checkEmptyList(
  client: KafkaClient,
  args: ClientArguments,
  what: string,
): Promise<void> {
  if (args.hasLogin) return
  await accessRules(client).catch((error: unknown) => {
    if (isQuorateError(error, 'permission-denied'))
      throw new QuorateError(error.code, `no permission to see any ${what}`)
    // A cluster without access control may refuse this request.
    if (!isQuorateError(error)) throw error
  })
}
