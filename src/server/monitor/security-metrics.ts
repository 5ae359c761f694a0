import type { WiredNode } from '../wiring/index.ts'
import { type Family, gauge } from './metric-text.ts'

export async function securityFamilies({ platform, access }: WiredNode): Promise<readonly Family[]> {
  const ends = (await platform.certificateEnds?.()) ?? []
  const uncertifiedHosts = (await platform.uncertifiedHosts?.()) ?? []
  return [
    gauge(
      'quorate_certificate_expiry_timestamp_seconds',
      'When a certificate in use expires, by the flag of its file.',
      ends.map(({ flag, endMs }) => ({ labels: { flag }, value: endMs / 1_000 })),
    ),
    gauge(
      'quorate_tls_files_unusable',
      'Whether TLS files do not load, or a certificate lacks an advertised host.',
      Number((await platform.tlsProblem?.()) !== undefined || uncertifiedHosts.length > 0),
    ),
    gauge(
      'quorate_oidc_fetch_failing',
      "Whether the last fetch of the identity provider's keys has failed.",
      Number(platform.provider?.problem !== undefined),
    ),
    gauge('quorate_access_control_enabled', 'Whether clients need a user.', Number(access.control.isEnabled)),
  ]
}
