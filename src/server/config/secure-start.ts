/** The two flags with which a new cluster is secure from its first start. */
import { join } from 'node:path'
import { readPassword } from '../../base/platform/index.ts'
import type { NodeConfig } from '../wiring/index.ts'
import { type FlagName, type FlagValues, listOf } from './flags.ts'

/** The file names are those of a TLS secret in Kubernetes. */
const filesByFlag = [
  { 'cert-file': 'tls.crt', 'key-file': 'tls.key' },
  { 'peer-cert-file': 'tls.crt', 'peer-key-file': 'tls.key' },
  { 'peer-trusted-ca-file': 'ca.crt' },
] as const

const clientListeners: readonly (readonly [flag: FlagName, scheme: string, secure: RegExp])[] = [
  ['listen-kafka-urls', 'SASL_SSL', /^(?:sasl_)?ssl:/i],
  ['listen-schema-registry-urls', 'https', /^https:/i],
  ['listen-redis-urls', 'rediss', /^rediss:/i],
  ['listen-redis-cluster-urls', 'rediss', /^rediss:/i],
  ['listen-redis-sentinel-urls', 'rediss', /^rediss:/i],
]

/**
 * Returns the flags with the files of `--tls-dir`, where no other flag names one. Members need a certificate from its authority.
 * Clients need none: they have passwords.
 */
export function withTlsDirectory(values: FlagValues): FlagValues {
  const directory = values['tls-dir']
  if (directory === '') return values
  const files = filesByFlag
    .map((group) => Object.entries(group) as [FlagName, string][])
    .filter((group) => group.every(([flag]) => values[flag] === ''))
    .flatMap((group) => group.map(([flag, name]) => [flag, join(directory, name)] as const))
  const notes = clientListeners.flatMap(([flag, scheme, secure]) =>
    listOf(values, flag)
      .filter((url) => !secure.test(url))
      .map(
        (url) => `clients at ${url.replace('?optional', '')} need no TLS; write ${scheme}:// to change that`,
      ),
  )
  return { ...values, ...Object.fromEntries(files), notes: [...values.notes, ...notes] }
}

export function initialRootOf(values: FlagValues): Pick<NodeConfig, 'readInitialRootPassword'> {
  const file = values['initial-root-password-file']
  return file === '' ? {} : { readInitialRootPassword: () => readPassword(file) }
}
