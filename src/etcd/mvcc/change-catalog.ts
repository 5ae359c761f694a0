import { QuorateError } from '../../base/util/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { Applied, CatalogChange } from './contract.ts'

/** The part of group 0 that proposes commands. */
interface Proposer {
  propose(
    command: Uint8Array,
    options: { readonly timeoutMs: number },
  ): Promise<{ readonly result: Applied; readonly index: number }>
}

/**
 * Changes the catalog through the log. Either all changes happen or none. Resolves when this node has applied them, with
 * their version. A change of users or permissions must have an `accessVersion`, see `Command`.
 *
 * Errors: `catalog-changed` if an entry does not have the expected version; `access-changed`; `cluster-version-too-low` while
 * a member runs a build without a catalog, or without users; `invalid-argument`, `too-many-operations` and
 * `request-too-large` for the limits; those of `propose`.
 */
export function changeCatalog(
  group: Proposer,
  changes: readonly CatalogChange[],
  { timeoutMs, accessVersion }: { readonly timeoutMs: number; readonly accessVersion?: number },
): Promise<number> {
  const command = encodeCommand({ session: undefined, accessVersion, write: { kind: 'catalog', changes } })
  return group.propose(command, { timeoutMs }).then(({ result: { result }, index }) => {
    if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
    return index
  })
}
