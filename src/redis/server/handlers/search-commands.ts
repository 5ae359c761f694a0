// Finds the code of a command for search indexes, and decides whether its steps are atomic.
import { afterSteps, present, type Steps } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { noIndexes } from '../../commands/index.ts'
import type { Call, Context } from '../clients/index.ts'
import type { Replies, Request, Work } from '../requests/index.ts'
import {
  alterIndex,
  createIndex,
  definitionsOf,
  dropIndex,
  emptyIndex,
  needsEmptying,
  removeAlias,
  setAlias,
} from './index-changes.ts'
import {
  aggregate,
  describeIndex,
  listTagValues,
  type SearchCall,
  searchIndex,
  useCursor,
} from './index-queries.ts'

/** Outside of transactions and scripts, other clients run between the steps of these commands. */
const queries: Readonly<Record<string, (search: SearchCall) => Steps<Reply>>> = {
  'FT.SEARCH': searchIndex,
  'FT.AGGREGATE': aggregate,
  'FT.TAGVALS': listTagValues,
  'FT.INFO': describeIndex,
}

const others: Readonly<Record<string, (search: SearchCall) => Reply | Steps<Reply>>> = {
  'FT.CREATE': createIndex,
  'FT.ALTER': alterIndex,
  'FT.DROPINDEX': dropIndex,
  'FT.ALIASADD': setAlias,
  'FT.ALIASUPDATE': setAlias,
  'FT.ALIASDEL': removeAlias,
  'FT.CURSOR': useCursor,
  'FT._LIST': (search) => ({ set: definitionsOf(search).names().toSorted() }),
}

/** Runs a well-formed request. The result is a promise if the request goes on in the background. */
export function runSearchCommand(call: Call, request: Request, context: Context): Work {
  const backend = call.engine.search
  if (backend === undefined) return [noIndexes]
  const search = { call, request, context, backend }
  const query = needsEmptying(search) ? emptyIndex : queries[request.command.name]
  if (query !== undefined && context === 'toplevel')
    return backend.runInSlices(query(search), query === emptyIndex ? undefined : call.waiter)
  const run = present(query ?? others[request.command.name], 'a search command has its code')
  return afterSteps<Reply, Replies>(run(search), (reply) => [reply])
}
