/** Turns the failure of a positional argument's parser into a usage error. oclif does that only for flags. */
import { getErrorMessage } from '../../../base/error.js';
import { Errors, type Interfaces } from '../../oclif.js';

/** Argument definitions are static, and one process can run a command several times. */
const wrapped = new WeakSet<object>();

/** Makes the argument's parser throw a usage error that names the argument. */
export function wrapArgumentParser(name: string, arg: Interfaces.Arg<unknown>): void {
  if (wrapped.has(arg)) return;
  wrapped.add(arg);
  const { parse } = arg;
  arg.parse = async (...input) => {
    try {
      return await parse(...input);
    } catch (error) {
      throw new Errors.CLIError(`invalid ${name.toUpperCase()}: ${getErrorMessage(error)}`, { exit: 2 });
    }
  };
}
