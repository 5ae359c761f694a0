import { type DerItem, derItemsOf } from './der.ts'

/** The types of DER that are looked for. */
const der = { integer: 2, utcTime: 23, time: 24, list: 48 } as const

/**
 * The serial numbers in a list of revoked certificates, in hexadecimal digits as in `X509Certificate.serialNumber`. `file` has
 * one or more lists in PEM, or one in DER. Throws if it has none. Source: RFC 5280, section 5.1:
 *
 *     CertificateList { TBSCertList | algorithm | signature }
 *     TBSCertList { version? | algorithm | issuer | time | time? | { { serial | time | extensions? }... }? | extensions? }
 */
export function revokedSerials(file: Buffer): ReadonlySet<string> {
  const blocks = file.toString('latin1').matchAll(/-----BEGIN X509 CRL-----([^-]+)-----END/g)
  const lists = [...blocks].map(([, text = '']) => Buffer.from(text, 'base64'))
  const serials = (lists.length === 0 ? [file] : lists).flatMap((list) => {
    const [certificateList] = derItemsOf(list)
    const [content] = derItemsOf(contentOf(certificateList, der.list))
    const fields = derItemsOf(contentOf(content, der.list))
    const lastTime = fields.findLastIndex(({ type }) => type === der.utcTime || type === der.time)
    if (lastTime < 0) throw malformed()
    const revoked = fields[lastTime + 1]
    if (revoked?.type !== der.list) return []
    return derItemsOf(revoked.content).map((entry) => {
      const [serial] = derItemsOf(contentOf(entry, der.list))
      return contentOf(serial, der.integer)
        .toString('hex')
        .toUpperCase()
        .replace(/^(?:00)+(?=..)/, '')
    })
  })
  return new Set(serials)
}

function contentOf(item: DerItem | undefined, type: number): Buffer {
  if (item?.type !== type) throw malformed()
  return item.content
}

function malformed(): Error {
  return new Error('no list of revoked certificates')
}
