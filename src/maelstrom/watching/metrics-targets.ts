/**
 * Tells Prometheus where to scrape a node, through a file for its `file_sd_configs`
 * (https://prometheus.io/docs/prometheus/latest/configuration/configuration/#file_sd_config). All
 * nodes write their files to one directory.
 *
 * The file's name depends only on the node's name, so a restarted node replaces its file. The file
 * of a killed node stays, so that Prometheus reports the node as down and an alert can fire. A node
 * that ends normally removes its file.
 */

import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../common/message-of.ts';
import { makeDirectories } from '../../persistence/disk/make-directories.ts';

export interface Target {
  /** The node's name, which determines the file's name. May be any string. */
  readonly node: string;
  /** The host where the node serves `/metrics`. */
  readonly host: string;
  readonly port: number;
  /**
   * Labels for all metrics of the node. Labels that begin with `__meta_` are for relabelling only.
   * The names must be valid in Prometheus.
   */
  readonly labels: { readonly [name: string]: string };
}

/**
 * Writes the node's Prometheus target file atomically, so that Prometheus never reads a partial file. Creates the
 * directory if necessary. Failures are logged, not thrown.
 *
 * @returns a function that removes the file, unless another node has written it since
 */
export function writeTarget(
  directory: string,
  { node, host, port, labels }: Target,
  log: (line: string) => void,
): () => void {
  const file = join(directory, `${fileName(node)}.json`);
  const text = `${JSON.stringify([{ targets: [`${host}:${port}`], labels }], null, 2)}\n`;
  const temporaryFile = `${file}.${process.pid}.draft`; // not *.json, so Prometheus ignores it
  try {
    makeDirectories(directory);
    writeFileSync(temporaryFile, text);
    renameSync(temporaryFile, file);
  } catch (error) {
    remove(temporaryFile);
    log(`metrics: cannot write the Prometheus target file in ${directory}: ${messageOf(error)}`);
    return () => {};
  }
  return () => {
    try {
      if (readFileSync(file, 'utf8') === text) rmSync(file);
    } catch {
      // The file or its directory is already gone.
    }
  };
}

/** Removes a temporary file. Errors are ignored, because they mean that the file was never created. */
function remove(file: string): void {
  try {
    rmSync(file, { force: true });
  } catch {
    // The directory does not exist.
  }
}

/** A file name that is unique to the node, escaped to prevent path traversal. */
function fileName(node: string): string {
  return `raftwright-${encodeURIComponent(node)}`;
}
