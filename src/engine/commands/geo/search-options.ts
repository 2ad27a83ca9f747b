/**
 * Parses the arguments of GEOSEARCH, GEORADIUS and related commands. Errors are detected in the same order as in Redis.
 */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Shape } from '#engine/geo/distance.ts';
import { findPosition, metersOfUnit, readPosition } from './position-arguments.ts';

/** Describes the syntax of one geo search command. */
export interface SearchForm {
  /**
   * How the center is given: as a position or a member after the key, followed by a radius, or entirely through
   * options.
   */
  readonly center: 'coordinates' | 'member' | 'options';
  /** The argument index of the key to search. */
  readonly sourceAt: 1 | 2;
  /** The command accepts `STORE key` and `STOREDIST key`. */
  readonly mayStore?: true;
  /** The result is stored in the key in argument 1. */
  readonly stores?: true;
}

export class SearchOptions {
  readonly shape: Shape = {
    longitude: 0,
    latitude: 0,
    isBox: false,
    radius: 0,
    width: 0,
    height: 0,
    meters: 1,
  };
  withDistance = false;
  withScore = false;
  withPosition = false;
  order: 'asc' | 'desc' | null = null;
  /** The maximum number of results. 0 means no limit. */
  count = 0;
  /** Stop as soon as `count` results are found, even if they are not the nearest. */
  any = false;
  /** The argument index of the destination key, or 0 if there is none. */
  storeAt = 0;
  storesDistance = false;
  #centerKind: 'member' | 'coordinates' | null = null;
  #hasShape: 'circle' | 'box' | null = null;

  /**
   * Parses all arguments. Writes an error and returns false if one is invalid.
   * @param keyExists true if the source key exists and is the currently open sorted set.
   */
  read(context: CommandContext, form: SearchForm, keyExists: boolean): boolean {
    this.#reset(form);
    const from = this.#readCenter(context, form, keyExists);
    if (from < 0) return false;
    for (let i = from; i < context.args.count;) {
      const next = this.#readOption(context, form, i, keyExists);
      if (next < 0) return false;
      i = next;
    }
    const error = this.#findOptionError(context, form);
    if (error !== '') {
      context.reply.error(error);
      return false;
    }
    // COUNT without ANY returns the nearest results, so it implies sorting.
    if (this.count > 0 && !this.any) this.order ??= 'asc';
    return true;
  }

  #reset(form: SearchForm): void {
    this.shape.isBox = false;
    this.withDistance = false;
    this.withScore = false;
    this.withPosition = false;
    this.order = null;
    this.count = 0;
    this.any = false;
    this.storeAt = form.stores === true ? 1 : 0;
    this.storesDistance = false;
    this.#centerKind = null;
    this.#hasShape = null;
  }

  /** Parses the positional arguments. Returns the index of the first option, or -1 after an error. */
  #readCenter(
    context: CommandContext,
    { center, sourceAt }: SearchForm,
    keyExists: boolean,
  ): number {
    if (center === 'options') return sourceAt + 1;
    if (center === 'coordinates') {
      if (!readPosition(context, 2, this.shape)) return -1;
      return this.#readRadius(context, 4) ? 6 : -1;
    }
    if (keyExists && !(this.#goToMember(context, 2) && this.#readRadius(context, 3))) return -1;
    return 5;
  }

  /** Parses the option at argument `i`. Returns the index of the next option, or -1 after an error. */
  #readOption(context: CommandContext, form: SearchForm, i: number, keyExists: boolean): number {
    const { args, reply } = context;
    const left = args.count - i - 1;
    if (this.#readFlag(context, i)) return i + 1;
    if (args.equalsIgnoreCase(i, 'COUNT') && left >= 1) {
      const count = args.clampedInteger(i + 1);
      if (count === undefined || count <= 0) {
        reply.error(count === undefined ? ERRORS.notInteger : ERRORS.geoCount);
        return -1;
      }
      this.count = count;
      return i + 2;
    }
    if (form.mayStore === true && left >= 1) {
      const storesDistance = args.equalsIgnoreCase(i, 'STOREDIST');
      if (storesDistance || args.equalsIgnoreCase(i, 'STORE')) {
        this.storeAt = i + 1;
        this.storesDistance = storesDistance;
        return i + 2;
      }
    }
    if (form.stores === true && args.equalsIgnoreCase(i, 'STOREDIST')) {
      this.storesDistance = true;
      return i + 1;
    }
    if (form.center === 'options') return this.#readSearchOption(context, i, keyExists);
    reply.error(ERRORS.syntax);
    return -1;
  }

  #readFlag({ args }: CommandContext, i: number): boolean {
    if (args.equalsIgnoreCase(i, 'WITHDIST')) this.withDistance = true;
    else if (args.equalsIgnoreCase(i, 'WITHHASH')) this.withScore = true;
    else if (args.equalsIgnoreCase(i, 'WITHCOORD')) this.withPosition = true;
    else if (args.equalsIgnoreCase(i, 'ANY')) this.any = true;
    else if (args.equalsIgnoreCase(i, 'ASC')) this.order = 'asc';
    else if (args.equalsIgnoreCase(i, 'DESC')) this.order = 'desc';
    else return false;
    return true;
  }

  /** Parses the center and shape options of GEOSEARCH. */
  #readSearchOption(context: CommandContext, i: number, keyExists: boolean): number {
    const { args, reply } = context;
    const left = args.count - i - 1;
    if (args.equalsIgnoreCase(i, 'FROMMEMBER') && left >= 1 && this.#centerKind !== 'coordinates') {
      this.#centerKind = 'member';
      return !keyExists || this.#goToMember(context, i + 1) ? i + 2 : -1;
    }
    if (args.equalsIgnoreCase(i, 'FROMLONLAT') && left >= 2 && this.#centerKind !== 'member') {
      this.#centerKind = 'coordinates';
      return readPosition(context, i + 1, this.shape) ? i + 3 : -1;
    }
    if (args.equalsIgnoreCase(i, 'BYRADIUS') && left >= 2 && this.#hasShape !== 'box') {
      this.#hasShape = 'circle';
      return this.#readRadius(context, i + 1) ? i + 3 : -1;
    }
    if (args.equalsIgnoreCase(i, 'BYBOX') && left >= 3 && this.#hasShape !== 'circle') {
      this.#hasShape = 'box';
      return this.#readBox(context, i + 1) ? i + 4 : -1;
    }
    reply.error(ERRORS.syntax);
    return -1;
  }

  #goToMember(context: CommandContext, i: number): boolean {
    if (findPosition(context, i, this.shape)) return true;
    context.reply.error(ERRORS.geoMember);
    return false;
  }

  #readRadius(context: CommandContext, i: number): boolean {
    const { args, reply } = context;
    const radius = args.float(i);
    if (radius === undefined || radius < 0) {
      reply.error(radius === undefined ? ERRORS.geoRadius : ERRORS.geoNegativeRadius);
      return false;
    }
    this.shape.isBox = false;
    this.shape.radius = radius;
    return this.#readUnit(context, i + 1);
  }

  #readBox(context: CommandContext, i: number): boolean {
    const { args, reply } = context;
    const width = args.float(i);
    const height = args.float(i + 1);
    if (width === undefined || height === undefined) {
      reply.error(width === undefined ? ERRORS.geoWidth : ERRORS.geoHeight);
      return false;
    }
    if (width < 0 || height < 0) {
      reply.error(ERRORS.geoNegativeBox);
      return false;
    }
    this.shape.isBox = true;
    this.shape.width = width;
    this.shape.height = height;
    return this.#readUnit(context, i + 2);
  }

  #readUnit(context: CommandContext, i: number): boolean {
    const meters = metersOfUnit(context, i);
    if (meters > 0) this.shape.meters = meters;
    return meters > 0;
  }

  /** Returns the error for an invalid combination of options, or '' if there is none. */
  #findOptionError({ args }: CommandContext, form: SearchForm): string {
    if (this.storeAt > 0 && (this.withDistance || this.withScore || this.withPosition)) {
      return ERRORS.geoStoreWith(
        form.stores === true ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS',
      );
    }
    if (form.center === 'options') {
      if (this.#centerKind === null) return ERRORS.geoNoCenter(args.latin1(0));
      if (this.#hasShape === null) return ERRORS.geoNoShape(args.latin1(0));
    }
    return this.any && this.count === 0 ? ERRORS.geoAnyWithoutCount : '';
  }
}
