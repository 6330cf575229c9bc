/** The commands that start no node. They share most of their code, so they are loaded together. */

export { diagramCommand } from './diagram-command.ts';
export { exploreCommand } from './explore-command.ts';
export { reportCommand } from './report-command.ts';
export { scenarioCommand } from './scenario-command.ts';
export { simulateCommand } from './simulate-command.ts';
export { traceCommand } from './trace-command.ts';
