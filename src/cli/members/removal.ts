import { isQuorateError } from '../../base/util/index.ts'

/** The server works on each request for some seconds before it fails in one of the two ways that are repeated. */
const attemptsMax = 10

/**
 * Repeats the request to remove a member until it is gone. The other groups change their voters first, which can outlast one
 * request. A repetition is safe, because the id of a removed member is never used again.
 */
export async function requestRemoval(request: () => Promise<unknown>): Promise<void> {
  let unknownOutcome: Error | undefined
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    try {
      await request()
      return
    } catch (error) {
      if (unknownOutcome !== undefined && isQuorateError(error, 'member-not-found')) return
      if (isQuorateError(error, 'outcome-unknown')) unknownOutcome = error
      // A later refusal does not show that the earlier request has failed too.
      if (attempt === attemptsMax || !isQuorateError(error, 'outcome-unknown', 'change-in-progress'))
        throw unknownOutcome ?? error
    }
  }
}
