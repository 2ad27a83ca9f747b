/** Lists CAPTURE and the commands that Redis and Valkey provide as modules, in the notation of redis-commands.ts. */
export const MODULE_TABLE = `
capture -2 slow
capture|emit 4 write,admin,slow,dangerous r:3
capture|help 2 slow
capture|status 2 admin,slow,dangerous
capture|synced 4 write,admin,slow,dangerous w:2
bf.add 3 write,slow,bloom rw:1
bf.card 2 read,fast,bloom r:1
bf.exists 3 read,slow,bloom r:1
bf.info -2 read,fast,bloom r:1
bf.insert -4 write,slow,bloom rw:1
bf.loadchunk 4 write,slow,bloom rw:1
bf.madd -3 write,slow,bloom rw:1
bf.mexists -3 read,slow,bloom r:1
bf.reserve -4 write,fast,bloom rw:1
bf.scandump 3 read,slow,bloom r:1
ft._aliaslist 1 read,slow,search
ft._dictlist 1 read,slow,search
ft._list 1 read,slow,search
ft.aggregate -3 read,slow,search
ft.aliasadd 3 write,slow,search
ft.aliasdel 2 write,slow,search
ft.aliasupdate 3 write,slow,search
ft.alter -6 write,slow,search
ft.config -3 read,slow,search
ft.create -3 write,slow,search
ft.cursor -4 read,slow,search
ft.del -3 write,slow,search w:2
ft.dictadd -3 write,slow,search
ft.dictdel -3 write,slow,search
ft.dictdump 2 read,slow,search
ft.dropindex -2 write,slow,search
ft.explain -3 read,slow,search
ft.explaincli -3 read,slow,search
ft.get 3 read,slow,search
ft.info 2 read,slow,search
ft.mget -3 read,slow,search
ft.profile -5 read,slow,search
ft.search -3 read,slow,search
ft.spellcheck -3 read,slow,search
ft.sugadd -4 write,slow,search rw:1
ft.sugdel 3 write,slow,search w:1
ft.sugget -3 read,slow,search r:1
ft.suglen 2 read,slow,search r:1
ft.syndump 2 read,slow,search
ft.synupdate -4 write,slow,search
ft.tagvals 3 read,slow,search
json.arrappend -4 write,slow,json rw:1
json.arrindex -4 read,slow,json r:1
json.arrinsert -5 write,slow,json rw:1
json.arrlen -2 read,slow,json r:1
json.arrpop -2 write,slow,json rw:1
json.arrtrim 5 write,slow,json rw:1
json.clear -2 write,slow,json rw:1
json.debug -2 slow,json
json.debug|depth 3 read,slow,json r:2
json.debug|fields -3 read,slow,json r:2
json.debug|help 2 slow,json
json.debug|memory -3 read,slow,json r:2
json.del -2 write,slow,json rw:1
json.forget -2 write,slow,json rw:1
json.get -2 read,slow,json r:1
json.merge 4 write,slow,json rw:1
json.mget -3 read,slow,json r:1..-2
json.mset -4 write,slow,json rw:1..-1/3
json.numincrby 4 write,slow,json rw:1
json.nummultby 4 write,slow,json rw:1
json.objkeys -2 read,slow,json r:1
json.objlen -2 read,slow,json r:1
json.resp -2 read,slow,json r:1
json.set -4 write,slow,json rw:1
json.strappend -3 write,slow,json rw:1
json.strlen -2 read,slow,json r:1
json.toggle -2 write,slow,json rw:1
json.type -2 read,slow,json r:1
`;
