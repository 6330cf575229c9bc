/** The browser script of the space-time diagram. It decodes the embedded run data and starts the application. */

import { readData } from '../../../../observe/pages/browser/parts/data.ts';
import type { DiagramData } from '../diagram/format.ts';
import { Application } from './diagram/application.ts';
import { Model } from './diagram/model.ts';

const application = new Application(new Model(readData<DiagramData>()));
// Exposes the drawing's state to the browser's console and to tests.
Object.assign(globalThis, { diagram: application });
