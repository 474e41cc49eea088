/** The argument of the `storage` commands. */
import { Args } from '../../oclif.js';

export const storageClassArgs = { class: Args.string({ description: 'name of the storage class', required: true }) };
