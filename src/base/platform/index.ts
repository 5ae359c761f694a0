/**
 * base/platform: the interfaces of `io` on a real machine, and the lock of the data directory.
 *
 * Terms. A *durable write* is on the disk when its promise resolves. A *turn* is one callback of the event loop.
 *
 * Invariants
 * 1. A durable write needs one task in the thread pool (O_DSYNC on Linux). A short write is continued, not reported.
 * 2. A failed disk operation rejects with an error code. This module never retries it.
 * 3. No peer, full pipe or full disk causes an uncaught exception: each socket, server and stream has an error handler from its
 *    first turn to its last.
 * 4. A handler that throws closes its own connection and affects no other.
 * 5. At most one process uses a data directory. This holds across containers and machines, however the last owner ended.
 *
 * Files in reading order: `disk`, `file-system`, `memory-disk`; `network`, `shared-reads`, `gathered-reads`, `flush-queue`,
 * `direct-writes`, `listen`, `datagrams`; `socket-caller`; `tls-server`, `certificate-trust`, `certificate`; `time`, `entropy`,
 * `stream-logger`, `readable-log`, `text-files`, `byte-order-mark`, `password-file`, `open-files`, `scratch-directory`,
 * `missing-internals`, `compiler`. The lock: `directory-lock`, `kernel-lock`, `lock-file`, `lock-owner`, `foreign-directory`.
 *
 * Sources: open(2) on O_DSYNC, fsync(2), proc_pid_stat(5), the Node documentation of fs and net.
 *
 * Not included: O_DIRECT (needs aligned buffers, and the writes of the log are small), fallocate (Node has no call for it, so
 * preallocation writes zeros), full support of Windows (no O_DSYNC, no sync of directories: for development only).
 */
export type { CertificateOptions, KeyPair } from '../x509/index.ts'
export { createCertificate, isValidFor } from './certificate.ts'
export { tuneCompiler } from './compiler.ts'
export { createNodeDatagrams } from './datagrams.ts'
export { ballastName, type DirectoryLock, type LockOptions, lockDirectory } from './directory-lock.ts'
export { confirmOwnership, createNodeDisk } from './disk.ts'
export { createNodeEntropy } from './entropy.ts'
export { availableBytes } from './file-system.ts'
export { flushSoon, holdingWrites } from './flush-queue.ts'
export { refuseForeignDirectory } from './foreign-directory.ts'
export { type ListenAt, listenAt } from './listen.ts'
export { createMemoryDisk, type DiskImage, MemoryDisk } from './memory-disk.ts'
export { createNodeNetwork, type NodeNetworkOptions } from './network.ts'
export { openFileCountMax } from './open-files.ts'
export { readPassword } from './password-file.ts'
export { type LogLine, type ReadableStyle, readableLine, styleFor } from './readable-log.ts'
export { makeScratchDirectory } from './scratch-directory.ts'
export { callerOf, noteAccepted } from './socket-caller.ts'
export { createStreamLogger } from './stream-logger.ts'
export { decodeTextFile, markedEncodingOf } from './text-files.ts'
export { createNodeTime } from './time.ts'
export { checkTlsSettings, clientNameOf, TlsServer, type TlsSettings } from './tls-server.ts'
