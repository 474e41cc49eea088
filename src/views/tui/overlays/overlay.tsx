/** Mounts the open overlay. It replaces the screen's footer, may cover its body, and receives all keys. */
import type { ReactNode } from 'react';
import { diffItems } from '../components/details.js';
import type { KeyHint, OverlayRequest } from '../effects.js';
import type { Keymap } from '../hooks/use-keys.js';
import { AgentDialog } from './agent-dialog.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { ActionMenu, SortMenu } from './menus.js';
import { HelpPanel, IdsPanel, Panel, TextPanel, WhyPanel } from './panels.js';
import { FilterPrompt, GotoPrompt, ValuePrompt } from './prompts.js';

interface OverlayProps {
  readonly request: OverlayRequest;
  readonly screenKeys: Keymap;
  readonly help: readonly KeyHint[];
  /** The screen's status line, which stays visible unless the overlay is a prompt. */
  readonly status: ReactNode;
}

export function Overlay({ request, screenKeys, help, status }: OverlayProps) {
  switch (request.kind) {
    case 'help':
      return <HelpPanel screenHelp={help} status={status} />;
    case 'why':
      return <WhyPanel subject={request.subject} status={status} />;
    case 'ids':
      return <IdsPanel ids={request.ids} status={status} />;
    case 'show':
      return <TextPanel title={request.title} lines={request.lines} status={status} />;
    case 'diff':
      return <Panel title={request.title} items={diffItems(request.lines)} status={status} />;
    case 'actions':
      return <ActionMenu title={request.title} actions={request.actions} status={status} />;
    case 'sort':
      return <SortMenu list={request.list} status={status} />;
    case 'confirm':
      return <ConfirmDialog {...request.question} status={status} />;
    case 'confirm-agent':
      return <AgentDialog request={request.request} status={status} />;
    case 'input':
      return <ValuePrompt {...request.input} />;
    case 'filter':
      return <FilterPrompt target={request.target} screenKeys={screenKeys} />;
    case 'goto':
      return <GotoPrompt />;
  }
}
