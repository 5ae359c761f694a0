/** The flags of a first line such as `#!lua flags=no-writes`. */
export interface ScriptFlags {
  /** Whether the script has such a line. Without one, Redis finds out what a script does while it runs. */
  readonly hasShebang: boolean
  readonly isReadOnly: boolean
  readonly allowsOom: boolean
}

export const flagNames: readonly string[] = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
]

/** The flags of a script or function that declares these. */
export function declaredFlags(names: readonly string[]): ScriptFlags {
  return { hasShebang: true, isReadOnly: names.includes('no-writes'), allowsOom: names.includes('allow-oom') }
}

/** The flags of a script, and its code without them. */
export function readShebang(
  source: string,
): { code: string; flags: ScriptFlags } | { readonly error: string } {
  if (!source.startsWith('#!'))
    return { code: source, flags: { hasShebang: false, isReadOnly: false, allowsOom: false } }
  const end = source.indexOf('\n')
  if (end < 0) return { error: 'ERR Invalid script shebang' }
  const [engine = '', ...options] = source
    .slice(0, end)
    .trimEnd()
    .split(/[ \t]+/)
  if (engine !== '#!lua') return { error: `ERR Unexpected engine in script shebang: ${engine}` }
  const flags = new Set<string>()
  for (const option of options) {
    if (!option.startsWith('flags=')) return { error: `ERR Unknown lua shebang option: ${option}` }
    for (const flag of option === 'flags=' ? [] : option.slice(6).split(',')) {
      if (!flagNames.includes(flag)) return { error: `ERR Unexpected flag in script shebang: ${flag}` }
      flags.add(flag)
    }
  }
  return {
    code: source.slice(end),
    flags: declaredFlags([...flags]),
  }
}
