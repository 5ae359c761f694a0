import type { CatalogReads } from '../../cluster/catalog/index.ts'
import { storedBytesMax, usageOf } from '../../schemas/registry-usage/index.ts'
import { counter, type Family, gauge } from './metric-text.ts'

/** `replies`: how many this node has sent, by their HTTP status. */
export function schemaFamilies(catalog: CatalogReads, replies: ReadonlyMap<number, number>): Family[] {
  const { schemaCount, bytes } = usageOf(catalog)
  return [
    gauge('quorate_schemas', 'Schemas in the registry.', schemaCount),
    gauge(
      'quorate_schemas_used_ratio',
      "The part of the registry's space that is in use.",
      bytes / storedBytesMax,
    ),
    counter(
      'quorate_schema_requests_total',
      'Requests to the schema registry, by their HTTP status.',
      Array.from(replies, ([status, value]) => ({ labels: { status: String(status) }, value })),
    ),
  ]
}
