import { QuorateError, readDurationMs, readSize } from '../../base/util/index.ts'
import { type SettingChanges, settingProblem } from '../../cluster/controller/index.ts'
import { readWhole } from './go-values.ts'

type PlacementFlag = 'replicas' | 'repair-after' | 'move-rate' | 'split-bytes' | 'split-writes'

const readers = {
  replicas: ['replicas', readWhole, '3'],
  'repair-after': ['repairAfterMs', readDurationMs, '5m'],
  'move-rate': ['moveRate', readSize, '64MiB'],
  'split-bytes': ['splitBytes', readSize, '8GiB'],
  'split-writes': ['splitLoad', readWhole, '20000'],
} as const

/** The flags of a node, and of `quorate placement settings`. */
export const placementFlags: readonly PlacementFlag[] = Object.keys(readers) as PlacementFlag[]

/** The settings that are given. Error `flag-invalid`. */
export function placementSettingsOf(
  values: Readonly<Partial<Record<PlacementFlag, string>>>,
): SettingChanges {
  const settings = placementFlags.flatMap((flag) => {
    const [[name, read, example], text = ''] = [readers[flag], values[flag]]
    if (text === '') return []
    const value = read(text)
    const problem =
      value === undefined ? `must be a value such as ${example}` : settingProblem({ [name]: value })?.text
    if (problem !== undefined) throw new QuorateError('flag-invalid', `--${flag}: ${problem}, not "${text}"`)
    return [[name, value]]
  })
  return Object.fromEntries(settings)
}
