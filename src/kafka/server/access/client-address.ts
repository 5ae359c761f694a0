/** Address of a client without its port. */
export function hostOf(remote: string): string {
  return remote.slice(0, Math.max(remote.lastIndexOf(':'), 0))
}

/** Like `hostOf`, for rules about addresses: an IPv4 address is written as such, also when the server listens on IPv6. */
export function ipOf(remote: string): string {
  return hostOf(remote).replace(/^::ffff:(?=\d+\.)/, '')
}
