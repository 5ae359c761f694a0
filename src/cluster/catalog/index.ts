/**
 * catalog: the metadata of the cluster, as small named entries with versions: topics, users, data members, placement.
 *
 * Group 0 replicates the catalog, and every voter has all entries in memory. Reads are local, and so only hints until they
 * are confirmed. Every change is a compare-and-swap through the log. The entries are stored beside the keys (`etcd/mvcc`), but
 * etcd clients do not see them.
 *
 * Files: `contract`, `catalog`. Format: docs/internals/formats/catalog.md.
 */
export { Catalog, type CatalogPlan, type CommitOptions } from './catalog.ts'
export type {
  CatalogAddition,
  CatalogChange,
  CatalogEntry,
  CatalogReads,
  ConfirmedCatalog,
} from './contract.ts'
export { arrayOf, countOf, idsOf, objectOf, stringsOf, textOf } from './json.ts'
