/** Estimates the memory that a copy of a value needs. */
import type { ByteRange } from '#base/byte-range.ts';
import type { ElementVisitor } from '#storage/keyspace/keyspace.ts';
import type { KeyspacePort } from './keyspace-port.ts';

class ContentSize implements ElementVisitor {
  bytes = 0;

  addString(value: ByteRange): void {
    this.bytes += value.length;
  }

  addSize(): void {
    // Only the content is measured.
  }

  addField(field: ByteRange, value: ByteRange): void {
    this.bytes += field.length + value.length;
  }

  addMember(member: ByteRange): void {
    this.bytes += member.length;
  }

  addScored(_score: number, member: ByteRange): void {
    this.bytes += member.length;
  }

  addElement(_index: number, element: ByteRange): void {
    this.bytes += element.length;
  }

  addPart(part: ByteRange): void {
    this.bytes += part.length;
  }
}

/**
 * Returns the size in bytes of the most recently found value. It visits every element, because MEMORY USAGE only
 * samples a large collection and can miss a few very large elements.
 */
export function sizeOfFound(keyspace: KeyspacePort): number {
  const estimate = keyspace.memoryOfFound();
  const content = new ContentSize();
  keyspace.visitFound(content);
  return Math.max(estimate, content.bytes);
}
