/**
 * Derives the master capabilities that the registry's contents require (src/wire/proto/DESIGN.md#registry). They need
 * not be stored, because a master without a capability fails on the unknown operation or format before it can become
 * leader.
 */
import type { RegistryState } from '../core/protocol.js';

export function withMinimumCapabilities(state: Omit<RegistryState, 'minimumCapabilities'>): RegistryState {
  const minimumCapabilities = new Set<'AGENT_DRAINING' | 'QUOTA_V2'>();
  if (state.deactivated.size > 0) minimumCapabilities.add('AGENT_DRAINING');
  if (state.quotas.size > 0) minimumCapabilities.add('QUOTA_V2');
  return { ...state, minimumCapabilities };
}
