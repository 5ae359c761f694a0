import type { OpenRegistry, RegistryParts } from '../schema-registry/index.ts'

/** The build replaces this file by one that loads dist/schema-registry.cjs. */
export function loadRegistry(): Promise<{ openRegistry(parts: RegistryParts): OpenRegistry }> {
  return import('../schema-registry/index.ts')
}
