/**
 * simulator/faults: what goes wrong in a run, and when.
 *
 * Files in reading order: `nemesis` injects faults at random times, and `ambush` at critical moments. `old-copy` starts a node
 * from an earlier disk, and `catalog-delays` keeps the catalog from a node.
 */
export { strikes } from './ambush.ts'
export { CatalogDelays } from './catalog-delays.ts'
export { clockRateMax, Nemesis } from './nemesis.ts'
