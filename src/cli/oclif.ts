/** Re-exports the parts of oclif that the CLI uses. No other module imports oclif. */
export { Args, Command, Errors, Flags, Help, type Hook, type Interfaces, Plugin, run, settings } from '@oclif/core';
