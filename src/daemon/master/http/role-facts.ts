/** Collects the input of role reports, recomputing it only for frameworks and agents that changed. */
import type { Resources } from '../../../offers/resources/resources.js';
import type { PageView } from '../core/model/paged.js';
import type { AgentView, FrameworkView, MasterView } from '../core/model/view.js';
import { type FrameworkRoles, type RoleFacts, reservedOf, rolesOfFramework } from '../core/read/role-reports.js';
import type { Draft, FactForm } from '../documents/draft.js';

const FRAMEWORKS: FactForm<FrameworkView, FrameworkRoles> = {
  prepare: (framework) => framework.sums(),
  write: rolesOfFramework,
};
const RESERVED: FactForm<PageView<AgentView>, ReadonlyMap<string, Resources>> = {
  write: ({ items }) => reservedOf(items),
};

/** Captures the input for `reportRoles`. `listed` is the value of `--roles`. */
export function roleFactsOf(view: MasterView, listed: readonly string[] | undefined, draft: Draft): RoleFacts {
  return {
    weights: new Map(view.weights),
    quotas: [...view.quotas.keys()],
    listed,
    frameworks: Array.from(view.frameworks.values(), (framework) => draft.fact(framework, FRAMEWORKS) ?? []).flat(),
    reserved: Array.from(view.agents.pages, (page) => draft.fact(page, RESERVED) ?? []).flat(),
  };
}
