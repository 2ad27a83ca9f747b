/** Declares the procedures that access a cluster's data as a Holdfast user. */
import type {
  HotKeys,
  IndexView,
  KeyPage,
  KeyQuery,
  KeyView,
  LargeKeys,
  LoginView,
  PromptRequest,
  PromptResult,
  SlowLog,
  ValueQuery,
} from '#management/model/data/views.ts';
import type { ObjectName } from './objects.ts';

export interface DataScope extends ObjectName {
  /** The user that the page shows. The call fails if another browser tab has switched the user. */
  readonly user: string;
  readonly database: number;
}

export interface DataProcedures {
  currentLogin(input: ObjectName): LoginView;
  loginUsers(input: ObjectName): readonly string[];
  /** If `password` is empty, the server reads it from the user's Secret. */
  logIn(input: ObjectName & { user: string; password: string }): LoginView;
  logOut(input: ObjectName): LoginView;
  scanKeys(input: DataScope & KeyQuery): KeyPage;
  /** `view` is null if the key does not exist. */
  readKey(input: DataScope & ValueQuery): { view: KeyView | null };
  indexes(input: DataScope): readonly IndexView[];
  /** The shard '' means all shards. */
  slowLog(input: DataScope & { shard: string }): SlowLog;
  /** Measures for several seconds. */
  hotKeys(input: DataScope): HotKeys;
  largeKeys(input: DataScope): LargeKeys;
  runCommand(input: DataScope & PromptRequest): PromptResult;
}
