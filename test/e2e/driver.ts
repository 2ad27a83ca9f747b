/**
 * Defines the operations that depend on the kind of Kubernetes test cluster: loading an image, and failing nodes and
 * network links. Tests use only this interface; choose-driver.ts selects the implementation.
 */
export interface Node {
  readonly name: string;
  readonly zone: string;
}

/** The control plane, as the other end of a cut link. */
export const CONTROL = 'control';

export interface Driver {
  /** The name to show in log messages. */
  readonly name: string;
  /** Returns the content of a kubeconfig for the test cluster alone. Creates the cluster if the driver can. */
  kubeconfig(): Promise<string>;
  /** Builds the Dockerfile in `folder` and loads the image into every node. */
  buildAndLoadImage(image: string, folder: string): Promise<void>;
  /** Simulates a power cut: processes get no signal to shut down and flush nothing. */
  stopNode(node: string): Promise<void>;
  startNode(node: string): Promise<void>;
  /** Pauses every process on the node, as in a suspended virtual machine, until `thawNode`. */
  freezeNode(node: string): Promise<void>;
  thawNode(node: string): Promise<void>;
  /** Drops all packets between the two nodes. */
  cutLink(node: string, other: string): Promise<void>;
  /** Restores every link that was cut. */
  heal(): Promise<void>;
  /** Returns the nodes that can run pods. */
  nodes(): Promise<readonly Node[]>;
}
