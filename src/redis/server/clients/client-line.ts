import type { Client } from './client.ts'

/** CLIENT LIST shows at most this many bytes of a name. */
const shownSizeMax = 1_024

/** A line of CLIENT LIST. Libraries expect all fields of Redis 7.4, so those for buffers that do not exist here are 0. */
export function describeClient(client: Client): string {
  const { link, server, login, lastCommand, status, subscriptions, library } = client
  const description = link.describe?.()
  const {
    local = '',
    queued,
    inputBytes = 0,
    requestBytes = 0,
    outputBytes = 0,
    heldBytes = 0,
  } = description ?? {}
  const isKnown = lastCommand !== undefined && lastCommand.kind !== 'unknown'
  const tracker = server.tracking.of(client)
  const flags = {
    O: status.monitor !== undefined,
    P: subscriptions.count > 0,
    x: queued !== undefined,
    b: description?.isBlocked,
    t: tracker !== undefined,
    R: tracker?.isRedirectBroken,
    B: tracker?.options.flags.has('bcast'),
    c: client.isEnding,
    e: status.isNoEvict,
    T: status.isNoTouch,
  }
  const fields = {
    id: link.id,
    addr: link.remote,
    laddr: local,
    fd: -1,
    name: shown(client.name),
    age: Math.max(0, Math.floor((server.nowMs() - client.connectedMs) / 1_000)),
    idle: Math.floor((server.admin.options.time.monotonicMs() - status.activeMs) / 1_000),
    flags: Object.entries(flags).reduce((all, [flag, isSet]) => (isSet ? all + flag : all), '') || 'N',
    db: client.databaseNumber,
    sub: subscriptions.channels.size,
    psub: subscriptions.patterns.size,
    ssub: subscriptions.shardChannels.size,
    multi: queued?.count ?? -1,
    watch: status.watchedCount,
    qbuf: inputBytes,
    'qbuf-free': 0,
    'argv-mem': requestBytes,
    'multi-mem': queued?.bytes ?? 0,
    rbs: 0,
    rbp: 0,
    obl: 0,
    oll: 0,
    omem: outputBytes,
    'tot-mem': heldBytes,
    events: outputBytes > 0 ? 'rw' : 'r',
    cmd: isKnown ? (status.lastSubcommand ?? lastCommand.name.toLowerCase()) : 'NULL',
    user: shown(login.shownUser),
    redir: tracker?.options.redirect ?? -1,
    resp: client.version,
    'lib-name': shown(library.name),
    'lib-ver': shown(library.version),
  }
  const pairs = Object.entries(fields).map(([name, value]) => `${name}=${value}`)
  return `${pairs.join(' ')}\n`
}

/** Escapes a name, which must not look like another field or line, or control a terminal. */
function shown(text: string): string {
  const escaped = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
  return text.slice(0, shownSizeMax).replace(/[^!-~]/g, escaped)
}
