import { X509Certificate } from 'node:crypto'
import type { TlsServer, TlsSettings } from '../../base/platform/index.ts'
import type { TlsConfig, TlsFile } from '../config/index.ts'

type Ends = readonly { readonly flag: string; readonly endMs: number }[]

/** A cache by settings. A file of authorities can have hundreds of certificates, so it is parsed once for each renewal. */
const known = new WeakMap<TlsSettings, Ends>()

/**
 * Returns when the certificates in use expire, by the flags of their files. A new file that the server cannot use does not count.
 * A chain expires with its earliest certificate. A file of authorities keeps the old one during a rotation, so its latest counts.
 */
export async function certificateEndsOf(
  server: TlsServer | undefined,
  config: TlsConfig | undefined,
): Promise<Ends> {
  if (server === undefined || config === undefined) return []
  const settings = await server.currentSettings()
  const ends = known.get(settings) ?? [
    ...endOf(config.files?.certificate, settings.certificate, Math.min),
    ...endOf(config.clientFiles?.certificate, settings.clientPair?.certificate, Math.min),
    ...endOf(config.authorities, settings.clientAuthorities, Math.max),
  ]
  known.set(settings, ends)
  return ends
}

function endOf(file: TlsFile | undefined, pem: Buffer | undefined, choose: typeof Math.min): Ends {
  const blocks = pem?.toString('latin1').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)
  const ends = (blocks ?? []).flatMap((block) => {
    try {
      return Date.parse(new X509Certificate(block).validTo)
    } catch {
      // TLS cannot use it either.
      return []
    }
  })
  return file === undefined || ends.length === 0 ? [] : [{ flag: file.flag, endMs: choose(...ends) }]
}
