import { isQuorateError, QuorateError } from '../base/util/index.ts'
import { accessRules, type KafkaClient } from '../kafka/client/index.ts'
import type { ClientArguments } from './client-arguments.ts'

/**
 * Called when a list is empty. So is every list of a client that needs a login, but only such a client may not read the access
 * rules. Error: `permission-denied`, with the name of what is listed.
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
