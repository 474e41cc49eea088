import { BaseCommand } from '../cli/base-command.js';
import { Args } from '../cli/oclif.js';
import { SHELLS } from '../cli/tools/completion/format-candidates.js';
import { COMPLETION_SCRIPTS } from '../cli/tools/completion/scripts.js';

export default class Completion extends BaseCommand {
  static override summary = 'Print a shell completion script: commands, flags and cluster objects.';
  static override description = [
    'Task, agent, framework, offer and role names come from the master set by --master or MESOCTL_MASTER, and are',
    'omitted if it does not respond promptly. Source the script for the current shell, or install it in the',
    'completion directory for future shells.',
  ].join('\n');
  static override examples = [
    'source <(mesoctl completion bash)                                        bash, or in ~/.bashrc',
    'mesoctl completion bash > ~/.local/share/bash-completion/completions/mesoctl',
    'source <(mesoctl completion zsh)                                         zsh, or in ~/.zshrc',
    'mesoctl completion zsh > /usr/local/share/zsh/site-functions/_mesoctl    zsh, for all users',
    'mesoctl completion fish > ~/.config/fish/completions/mesoctl.fish        fish',
  ];
  static override helpExtras = {
    files: { '~/.cache/mesoctl/completion': 'names, cached for five seconds (respects XDG_CACHE_HOME)' },
  };
  static override args = {
    shell: Args.string({ description: `target shell: ${SHELLS.join(', ')}`, required: true, options: [...SHELLS] }),
  };

  async run(): Promise<void> {
    const { args } = await this.parse(Completion);
    const shell = SHELLS.find((one) => one === args.shell);
    if (shell !== undefined) process.stdout.write(COMPLETION_SCRIPTS[shell]);
  }
}
