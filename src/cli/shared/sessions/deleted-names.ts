/** The rule for deleted names, which the commands share with the web UI. */
export * from '../../../views/operations/deleted-names.js';
