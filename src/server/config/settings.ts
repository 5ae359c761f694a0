/** One flag as it was set. The flag does not have to exist. */
export interface Setting {
  /** The original spelling, for messages: --data-dir, QUORATE_DATA_DIR, or a word that is not a flag. */
  readonly written: string
  readonly isVariable: boolean
  /** Without dashes and without etcd's prefix `experimental-`; undefined for a word that is not a flag. */
  readonly name: string | undefined
  /** undefined: the flag was the last word and has no value. */
  readonly value: string | undefined
}

/**
 * Parses arguments like Go's `flag` package: -flag or --flag, then =value or the next word. A switch never takes the next word.
 * Parsing stops after the first word that belongs to no flag.
 */
export function readArguments(args: readonly string[], isSwitch: (name: string) => boolean): Setting[] {
  const settings: Setting[] = []
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? ''
    const [, flag, dashless, assigned] = /^(--?([^-=\s][^=\s]*))(?:=(.*))?$/s.exec(arg) ?? []
    if (flag === undefined || dashless === undefined) {
      settings.push({ written: arg, isVariable: false, name: undefined, value: undefined })
      break
    }
    const name = plainName(dashless)
    const value = assigned ?? (isSwitch(name) ? 'true' : args[++i])
    settings.push({ written: flag, isVariable: false, name, value })
  }
  return settings
}

/**
 * Reads ETCD_ variables, then QUORATE_ variables, so that the latter win. An empty ETCD_ variable counts as unset, as in etcd.
 * Skips the variables that Kubernetes sets for services named etcd or quorate.
 */
export function readVariables(variables: Readonly<Record<string, string | undefined>>): Setting[] {
  const read = (prefix: string): Setting[] =>
    Object.entries(variables)
      .filter(([variable, value]) => variable.startsWith(prefix) && !isServiceLink(variable, value ?? ''))
      .map(([variable, value]) => {
        const name = variable.slice(prefix.length).toLowerCase().replaceAll('_', '-')
        return { written: variable, isVariable: true, name: plainName(name), value }
      })
  return [
    ...read('ETCD_').filter(({ value }) => value !== ''),
    ...read('QUORATE_').filter(({ value }) => value !== undefined),
  ]
}

/** etcd prefixes some flags with `experimental-` and drops the prefix in a later release. */
export function plainName(name: string): string {
  return name.replace(/^experimental-/, '')
}

/**
 * True for variables such as QUORATE_SERVICE_HOST and ETCD_PORT=tcp://10.0.0.11:2379. Source: Kubernetes documentation of
 * services, "Environment variables".
 */
function isServiceLink(variable: string, value: string): boolean {
  if (/_SERVICE_(?:HOST|PORT(?:_\w+)?)$/.test(variable)) return true
  if (/_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?$/.test(variable)) return true
  return /_PORT$/.test(variable) && /^(?:tcp|udp|sctp):\/\//.test(value)
}
