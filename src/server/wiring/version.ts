/** The etcd release whose API Quorate announces. Clients choose features by it. */
export const etcdVersion = '3.6.6'
/** The same release, as the version of its files. */
export const storageVersion = '3.6.0'
export const quorateVersion = '0.1.0'
