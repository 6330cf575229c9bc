/** Parses the files in deploy/ as Docker, Compose and Kubernetes do. Only the features that they use are supported. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse, parseAllDocuments } from 'yaml';
import { repositoryFile } from '../../support/process.ts';

export type Variables = Record<string, string>;

/** A container's settings, apart from its image. */
export interface ContainerSpec {
  /** The host name by which other containers reach this one. */
  readonly host: string;
  readonly command: readonly string[];
  readonly env: Variables;
  readonly user: string;
  readonly volumePath: string;
  /** The mount point of the volume that all containers share. */
  readonly sharedPath?: string;
}

export const deployFile = (name: string): string =>
  readFileSync(repositoryFile(`deploy/${name}`), 'utf8');

export const instructions: readonly (readonly [keyword: string, rest: string])[] = [
  ...deployFile('Dockerfile')
    .replaceAll('\\\n', '')
    .matchAll(/^([A-Z]+) (.*)$/gm),
].map(([, keyword = '', rest = '']) => [keyword, rest]);

/** The arguments of the last Dockerfile instruction with the given keyword. */
export const instruction = (keyword: string): string =>
  instructions.findLast(([found]) => found === keyword)?.[1] ?? '';

/** The settings of a container that is started from the image without any options. */
export const plainContainer: ContainerSpec = {
  host: 'plain',
  command: JSON.parse(instruction('CMD')),
  env: Object.fromEntries(
    instruction('ENV')
      .split(/ +/)
      .map((pair) => pair.split('=')),
  ),
  user: instruction('USER'),
  volumePath: instruction('VOLUME'),
};

export const imageHealthCheck: readonly string[] = JSON.parse(
  instruction('HEALTHCHECK').split(' CMD ')[1] ?? '',
);

interface Service {
  readonly command: readonly string[];
  readonly environment: Variables;
  readonly volumes: readonly [own: string, shared: string];
  readonly healthcheck: { readonly test: readonly string[] };
}

const services: { readonly [name: string]: Service } = parse(
  deployFile('compose.yaml').replaceAll(/\$\{\w+:-(\w+)\}/g, '$1'),
  { merge: true },
).services;

export const composeContainers: readonly ContainerSpec[] = Object.entries(services).map(
  ([host, { command, environment, volumes }]) => ({
    host,
    command,
    user: plainContainer.user,
    env: { ...plainContainer.env, ...environment },
    volumePath: volumes[0].split(':')[1] ?? '',
    sharedPath: volumes[1].split(':')[1] ?? '',
  }),
);

export const composeHealthCheck: readonly string[] =
  services['n1']?.healthcheck.test.slice(1) ?? [];

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly configMapKeyRef?: { readonly key: string };
  };
}

const statefulSet = parseAllDocuments(deployFile('kubernetes.yaml'))
  .map((document) => document.toJS())
  .find(({ kind }) => kind === 'StatefulSet');
const { containers, securityContext } = statefulSet.spec.template.spec;
const [member] = containers;

/** The environment variables that Kubernetes injects for a Service named etcd, unless `enableServiceLinks` is false. */
const serviceLinks: Variables = {
  ETCD_SERVICE_HOST: '10.96.0.7',
  ETCD_SERVICE_PORT: '2379',
  ETCD_SERVICE_PORT_CLIENT: '2379',
  ETCD_PORT: 'tcp://10.96.0.7:2379',
  ETCD_PORT_2379_TCP: 'tcp://10.96.0.7:2379',
  ETCD_PORT_2379_TCP_ADDR: '10.96.0.7',
  ETCD_PORT_2379_TCP_PORT: '2379',
  ETCD_PORT_2379_TCP_PROTO: 'tcp',
};

/** The pods of the StatefulSet, with this content of its ConfigMap. */
export function pods(configMap: Variables = {}, namespace = 'shop'): ContainerSpec[] {
  return Array.from({ length: statefulSet.spec.replicas }, (_, ordinal) => {
    const pod = `${statefulSet.metadata.name}-${ordinal}`;
    const fields: Variables = { 'metadata.name': pod, 'metadata.namespace': namespace };
    const env: Variables = {};
    for (const { name, value, valueFrom } of member.env as Variable[]) {
      const found =
        value?.replaceAll(/\$\((\w+)\)/g, (_, other) => env[other] ?? assert.fail(other)) ??
        fields[valueFrom?.fieldRef?.fieldPath ?? ''] ??
        configMap[valueFrom?.configMapKeyRef?.key ?? ''];
      if (found !== undefined) env[name] = found;
    }
    return {
      host: `${pod}.${statefulSet.spec.serviceName}.${namespace}.svc`,
      command: plainContainer.command,
      env: { ...plainContainer.env, ...serviceLinks, ...env },
      user: `${securityContext.runAsUser}:${securityContext.runAsGroup}`,
      volumePath: member.volumeMounts[0].mountPath,
    };
  });
}

/** The port and the path of a pod's probe, such as `2381/livez`. */
export function probeOf(kind: 'startup' | 'liveness' | 'readiness'): string {
  const { path, port } = member[`${kind}Probe`].httpGet;
  return `${member.ports.find(({ name }: Variable) => name === port).containerPort}${path}`;
}
