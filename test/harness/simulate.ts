/** Runs a simulation to completion. */
import type { SimulationResult } from '../../src/simulator/result.js';
import type { Scenario } from '../../src/simulator/scenario.js';
import { Simulation } from '../../src/simulator/simulation.js';

export function simulate(scenario: Scenario): SimulationResult {
  const simulation = new Simulation(scenario);
  simulation.advance(scenario.durationMs);
  return simulation.result();
}
