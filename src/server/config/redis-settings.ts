import { evictionPolicies, parseBytes, type SettingTexts } from '../../redis/admin-rules/index.ts'
import { type FlagValues, invalid } from './flags.ts'

/** The settings of Redis that flags give, by the names of CONFIG SET. Error `flag-invalid`. */
export function redisSettingsOf(values: FlagValues): SettingTexts {
  const [size, policy] = [values['redis-maxmemory'], values['redis-maxmemory-policy']]
  const bytes = parseBytes(size.trim())
  if (bytes === undefined)
    throw invalid(values, 'redis-maxmemory', `must be a size such as 512mb or 2gb, not "${size}"`)
  if (!evictionPolicies.some((known) => known === policy))
    throw invalid(
      values,
      'redis-maxmemory-policy',
      `must be one of ${evictionPolicies.join(', ')}, not "${policy}"`,
    )
  return { maxmemory: `${bytes}`, 'maxmemory-policy': policy }
}
