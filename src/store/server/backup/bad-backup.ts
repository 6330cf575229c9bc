import { DataFault } from '../directory/data-fault.ts';

/** A file is damaged, or is not a backup. Another file may be usable. */
export class BadBackup extends DataFault {
  /** The message without its advice. It names the file. */
  readonly finding: string;

  constructor(finding: string, advice?: string) {
    // A starting member can get this error while it takes over a directory of etcd.
    super(advice === undefined ? finding : `${finding}. ${advice}`, { code: 'DIRECTORY_DAMAGED' });
    this.finding = finding;
  }
}
