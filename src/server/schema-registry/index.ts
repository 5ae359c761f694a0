/**
 * schema-registry: runs the rules of `schemas/registry` on the catalog, and serves them over HTTP. It is a lazy module,
 * which a node loads for the first request.
 *
 * No node leads the registry. Each one passes a read barrier, runs the rules on its catalog, and commits their changes by
 * compare-and-swap. The catalog suits it better than keys: etcd clients cannot change it or see its revisions, and data nodes
 * have it.
 *
 * Invariants
 * 1. Every request is linearizable.
 * 2. Only a worker thread parses schemas, within limits of time and memory. A schema that exceeds them costs only that thread.
 *
 * Files in reading order: registry, thread, worker, answers; http, logins.
 */
export { type OpenRegistry, openRegistry, type RegistryParts } from './http.ts'
