import { utf8Encode } from '../../base/util/index.ts'
import type { Catalog } from '../catalog/index.ts'
import { settingsName } from './placement-table.ts'

/** Resolves when the planner is active. Errors: those of `Catalog.update`. */
export async function activatePlacement(catalog: Catalog, timeoutMs: number): Promise<void> {
  if (catalog.get(settingsName) !== undefined) return
  await catalog.update(timeoutMs, () => ({
    changes: catalog.get(settingsName) ? [] : [{ name: settingsName, value: utf8Encode('{}'), expected: 0 }],
    value: undefined,
  }))
}
