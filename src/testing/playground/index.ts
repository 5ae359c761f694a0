/**
 * playground: a small cluster in slow motion, for a page that shows how it works. The cluster runs the production code of `raft`,
 * `replication`, `storage` and `kv` on the machines and the network of the simulator.
 *
 * Terms
 * - scene: what happens to the cluster, and what to watch for. It is named after the page of a pattern.
 * - action: something done to the cluster, by the scene or by the viewer: a cut link, a lost node, a write.
 * - sentence: what has just happened, in plain words.
 *
 * Invariants
 * 1. Scene, seed and actions define everything that happens. The frame rate and the speed of the page change nothing.
 * 2. Nothing here decides anything for a node. The picture comes from the nodes and from the bytes that they send.
 * 3. A test checks the claim of each scene.
 *
 * Files in reading order: scene and scenes (the data), scene-run (plays them), action, playground (the cluster), node, links with
 * messages and message-watcher (what is on its way), clients, entry-texts, sentences; address (a link that shows the same again).
 *
 * Not included: topics, and the protocols for clients.
 */
export { readAddress, type SceneAddress, usualSeed, writeAddress } from './address.ts'
export type { Call } from './clients.ts'
export { type MessageKind, progressOf, type TravellingMessage } from './messages.ts'
export type { Playground, ShownEntry, ShownNode } from './playground.ts'
export type { Scene } from './scene.ts'
export { SceneRun } from './scene-run.ts'
export { scenes, usualScene } from './scenes.ts'
