/** How TypeDoc writes docs/api: one page for each entry of the package. `make api` runs it. */

import { resolve } from 'node:path';
import { entries } from './entries.mjs';

export default {
  plugin: ['typedoc-plugin-markdown', './theme.mjs'],
  theme: 'raftwright',
  name: 'raftwright',
  entryPoints: entries.map(({ file }) => file),
  tsconfig: resolve(import.meta.dirname, 'tsconfig.json'),
  // The build has already type-checked the sources with the project's own compiler.
  skipErrorChecking: true,
  readme: 'none',
  sort: ['source-order'],
  kindSortOrder: ['Function', 'Class', 'Interface', 'TypeAlias', 'Variable'],
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludeReferences: true,
  validation: { notExported: false, notDocumented: false },
  router: 'module',
  // Emit explicit anchors. Otherwise links break for names that differ only in case, such as RunPlan and runPlan.
  useHTMLAnchors: true,
  hidePageHeader: true,
  hideBreadcrumbs: true,
  expandParameters: true,
  parametersFormat: 'none',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  propertyMembersFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: {
    hideDefaults: true,
    hideInherited: true,
    hideModifiers: true,
    hideOverrides: true,
    hideSources: true,
  },
};
