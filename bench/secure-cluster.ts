// Starts servers with TLS. Its certificates exist only while the benchmark runs.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createCertificate } from '../src/base/platform/index.ts'
import { type ProcessCluster, startCluster } from '../test/processes/harness.ts'
import { freePorts } from '../test/support/ports.ts'

const host = '127.0.0.1'
const dayMs = 86_400_000

interface Certificates {
  /** The certificate of the authority in PEM, for clients. */
  readonly authority: string
  readonly serverFlags: readonly string[]
}

let created: Certificates | undefined

/** The certificates of all servers of this process. */
export function certificates(): Certificates {
  created ??= createCertificates()
  return created
}

function createCertificates(): Certificates {
  const nowMs = Date.now()
  const validity = { validFrom: new Date(nowMs - dayMs), validUntil: new Date(nowMs + dayMs) }
  const name = 'authority'
  const authority = { name, ...createCertificate({ name, hosts: [], use: 'authority', ...validity }) }
  const server = createCertificate({ name: 'server', hosts: [host], use: 'server', authority, ...validity })
  const directory = mkdtempSync(join(tmpdir(), 'bench-certificates-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  const file = (fileName: string, text: string): string => {
    const path = join(directory, fileName)
    writeFileSync(path, text, { mode: 0o600 })
    return path
  }
  const serverFlags = [
    `--cert-file=${file('server.crt', server.certificate)}`,
    `--key-file=${file('server.key', server.key)}`,
  ]
  return { authority: authority.certificate, serverFlags }
}

/**
 * Starts a cluster whose nodes also have a port for clients with TLS. The benchmark prepares and checks them through the other
 * one. Between the members there is no TLS.
 */
export async function startSecureCluster(
  command: string,
  options: { readonly label: string; readonly size: number },
): Promise<ProcessCluster> {
  const ports = await freePorts(3 * options.size)
  const place = (port: number | undefined): string => `${host}:${port ?? 0}`
  const places = Array.from({ length: options.size }, (_, i) => ({
    client: place(ports[3 * i]),
    secureClient: place(ports[3 * i + 1]),
    peer: place(ports[3 * i + 2]),
    launcher: [],
  }))
  return await startCluster(command, { ...options, places, extraFlags: certificates().serverFlags })
}
