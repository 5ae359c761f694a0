/**
 * simulator/quorate: the real node as a server of the simulation.
 *
 * Files in reading order: `quorate-server` starts it, with `quorate-setup` and `machine-store`. `etcd-client` calls its services
 * through `in-process-grpc`.
 */
export { startQuorate } from './quorate-server.ts'
