/**
 * The phrases by topic, in English and, more briefly, in German, French, Spanish, Portuguese, Italian and Dutch.
 *
 * Commas separate phrases, `/` separates the variants of a word, and `-` joins words into one variant. `0` is any digit.
 * A topic alone means nothing: `detect.ts` combines them.
 */

/** Skipped in both the text and the phrases. */
export const fillerWords =
  'a an the has have had been be is are was were will being now just very also please kindly temporarily permanently';

export const vocabulary = {
  fortune: `million/millions usd/us/u-s/united/dollars/dollar/euro/euros/pounds/gbp/eur/british/great/american,
    million one/two/three/four/five/six/seven/eight/nine hundred, united state/states dollars, huge/large/substantial sum/amount-of-money/fund/funds/deposit,
    gold bars/dust, kg/kilos of gold, millionen euro/dollar/us, millions d-euros/de-dollars, millones/milhões de dólares/euros,
    milioni di euro/dollari, miljoen euro/dollar`,
  windfall: `next of kin, beneficiary/beneficiaries, inheritance/inherited, late/deceased husband/client/father/customer/mr,
    unclaimed/abandoned/dormant, consignment, trunk/metal box/boxes, diplomat/diplomatic, atm card/visa/master/debit, widow,
    compensation/compensated, scam/scammed victims/victim, your/this/said fund, overdue/contract payment/fund/funds, bank draft,
    donate/donation/donated/donating, less privileged/privilege, orphans/orphanage/orphanages/motherless, charity/humanitarian work/project/purposes,
    cancer, same surname/last-name, foreign partner/account/contractor, in/into/to your country, security/finance company/house/firm,
    risk free, barrister, plane/car/auto crash/accident, united nations, imf/monetary-fund, western-union/moneygram/money-gram,
    central/reserve/world bank, sum of, god bless/fearing, transfer/release/claim this/these/your/of-your money/funds,
    into/to your bank/nominated/private/personal account, 00 for you/me, clearance/delivery/activation/processing fee/certificate,
    erbschaft/erbe, spende/spenden, verstorbenen/verstorbener, begünstigter/begünstigten, witwe, héritage, défunt, veuve, faire don,
    herencia/herança/eredità/erfenis, donación/doação/donazione/donatie, difunto/falecido/defunto, viuda/viúva/vedova, beneficiario`,
  approach: `business/investment/important/confidential proposal/proposition/deal/opportunity/transaction, lucrative/profitable,
    mutual/mutually benefit/beneficial, as surprise, trustworthy/reliable/honest person/partner/individual, can i trust you,
    got/found/across your contact/profile/email-address, utmost/strict/absolute confidentiality/confidence/secrecy,
    i-am/my-name mr/mrs/miss/ms/dr/barrister/sgt/capt/general/sir/madam/rev/engr, urgent/immediate response/reply/assistance, seek/solicit/need your assistance/consent/partnership/cooperation,
    my private/personal email/e-mail, get-back-to-me/reply/respond/contact-me/reply-me/write-me for more/further/details, i contacting/am-contacting/contacted you,
    give/send/furnish/tell you more/full/further/with-more, proposal/proposition for you, something/matter/issue/information important-to/to-discuss/to-share,
    receive/get my previous/last email/mail/message/letter, your/this email/email-address still active/valid, if you interested, your willingness/interest-to,
    project funding/financing, we offer/give loan/loans, need loan, geschäftsvorschlag, kontaktieren sie mich, proposition d-affaires,
    propuesta/proposta de negocio/negocios`,
  personalData: `full name/names, home/residential/contact/house/delivery address, your/direct/private phone/telephone/mobile/cell/whatsapp,
    occupation/profession, marital status, nationality, age/sex, copy of your id/passport/identity/identification/international, nearest airport,
    vollständiger/vollständigen name/namen, nom complet, nombre/nome completo, beruf/ocupación/profissão`,
  prize: `you/you-ve/email/address won, you/you-ve/email/address selected/chosen/randomly, lucky winner/winners/number, lottery/lotto/jackpot/powerball/sweepstakes,
    claim your prize/reward/winnings/free/gift/bonus/tokens, winning number/numbers/notification, claims/claim agent, you winner/our-winner, congratulations/congrats,
    free spins, airdrop, exclusive reward/rewards, chance to win, short/quick survey, brand new,
    sie haben gewonnen, sie wurden ausgewählt, gewinner/gewinnen, glückwunsch/glückwünsche, freispiele, kurze/kurzen umfrage, avez gagné, été sélectionné, félicitations, gagnant,
    ganador/ganhador/vincitore/winnaar, você ganhou, hai vinto, sido/foi/stato seleccionado/selecionado/selezionato, felicidades/parabéns/congratulazioni/gefeliciteerd,
    lotterie/loterie/lotería, bent geselecteerd`,
  accountThreat: `account/mailbox/access/wallet/email/card/id/subscription/membership suspended/locked/blocked/disabled/deactivated/restricted/terminated/closed/deleted/limited/on-hold/expired,
    suspended/locked/blocked/restricted/limited/suspend/deactivate your account/access/wallet, account/permanent/mailbox/avoid suspension/closure/deactivation/termination/interruption,
    password expires/expired/expire/expiry/expiration/expiring/set-to-expire/about-to-expire, mailbox/storage/quota full/almost-full/exceeded/limit,
    pending/undelivered/incoming/held messages/mails/emails, unusual/suspicious/unauthorized activity/sign/login, lose/losing access, photos and videos deleted,
    konto/zugang/karte gesperrt/eingeschränkt/deaktiviert/wurde-gesperrt/vorübergehend, sperrung, compte suspendu/bloqué/été-suspendu/été-bloqué/sera,
    cuenta suspendida/bloqueada/ha-sido/será, conta bloqueada/suspensa/foi/será, bloqueio/suspensão, pontos expiram/expirando/expirar/vão, account/conto/stato sospeso/bloccato, geblokkeerd`,
  accountDemand: `verify/validate/confirm/update/reactivate/restore/unlock/upgrade/secure/connect your/my account/identity/mailbox/wallet/password/information/details/payment/billing/email,
    verify/validate/update/restore account/wallet/payment/access, keep/use same/current/my password, release/retrieve/recover messages/emails/mails, revalidate, verification process/required,
    recovery/seed/secret phrase, click here/below/link/button/on-link/on-button, bestätigen/aktualisieren/verifizieren sie, daten/konto/identität bestätigen/aktualisieren/zu, 
    vérifier/confirmer/confirmez/jour votre/vos, verifique/verificar/actualice/confirme/atualize su/sus/sua/seus, regularize/regularizar, resgate/resgatar,
    verifica/aggiorna/conferma il-tuo/i-tuoi, bevestig/verifieer uw/je`,
  spying: `hacked/infected your, your webcam/camera, access to your device/devices, trojan/spyware/pegasus, recorded you, masturbating/masturbation/masturbate,
    adult/porn sites/websites/site, to/all your contacts/friends/relatives, gehackt/trojaner, ihre kamera/kontakte, piraté/hackeado, vos/tus/seus contacts/contactos/contatos`,
  ransom: 'bitcoin/btc/litecoin/ltc/monero wallet/address/adresse, in/en/em bitcoin/bitcoins/btc, my wallet',
  charge: `auto renewal/renewed/debit/debited, subscription/membership/plan renewed/renewal/successfully, charged/debited/deducted, your purchase/order, invoice/transaction id/number/no`,
  dispute: `not/didn-t authorize/authorise/make/recognize/place this, not authorized/made by you, to cancel/dispute, for/get/claim/full refund, wasn-t you`,
  call: 'call us/our/0/immediately, helpline/toll-free, us/team/support/desk/department at/on/immediately-at 0/000',
  giftCard:
    'gift/itunes/steam/play card/cards, gutscheinkarten/geschenkkarten, cartes cadeaux, tarjetas de regalo, cadeaukaarten',
  errand: `scratch, send me codes/pictures/photos/picture, reimburse you, in meeting, need favor/favour, need you to get/buy/purchase, keep this/it confidential/between,
    freirubbeln, mir die codes, moi les codes, los códigos`,
  newBankDetails: `new/updated bank/banking details/account/information, bank/banking details/account/information changed, change/update my/our direct-deposit/bank/banking/payroll,
    neue/geänderte bankverbindung, nouveau rib/iban, nouvelles coordonnées bancaires, nueva/nova cuenta/conta bancaria, nuovo iban, nieuw rekeningnummer`,
  parcel:
    'your package/parcel/shipment, ihr/ihre/ihres paket/sendung/pakets, votre colis, su/tu paquete, sua/seu encomenda/pacote/objeto, tuo pacco, uw/je pakket',
  parcelDemand: `customs/redelivery/unpaid fee/fees/duty/duties, pay shipping/delivery/fee, incomplete/incorrect address, confirm/update your address/delivery/shipping,
    package/parcel/delivery suspended/on-hold/pending, zollgebühren, nicht zugestellt, frais de douane, aduana/alfândega/alfandegária/doganali, taxa/retida/taxada, invoerrechten`,
  offer: `seo, first/0st page of google, web/website/app design/development/redesign, guest post/posts, backlinks, lead generation, attendees/attendee/contact list,
    we leading/professional manufacturer/supplier, our factory, bulk email/e-mail, million email/e-mail/addresses`,
  pitch: `send you quote/proposal/price/pricing/samples/catalog, would/if you interested, across/checked/reviewed/visited your website/site, price list,
    if not/you-not interested, reply with/remove/stop/no, free quote/audit/consultation/sample, 00 minute call`,
  miracle: `viagra/cialis, penis/erection/erections/erectile, no/without prescription, lose weight/00-pounds, weight/fat loss/burning, anti aging, horny/milf/sluts, hot/sexy/local singles/girls/women,
    make/earn money/extra, financial freedom/independence, extra/passive/residual income, home based business, guaranteed income/profit/returns/approval,
    bad/poor credit, debt free/consolidation, lowest/low mortgage/rates, refinance, no obligation, 000 guaranteed/free/legal, this not spam, online casino, to removed from`,
  anonymousGreeting: `dear/hello/attention/attn/hi/greetings friend/beloved/beneficiary/winner/dear/sir-madam/sir-ma/email/account/user/fund, my dear/dearest, dearest one, good day,
    compliments/compliment of day/season, lieber freund, cher ami, querido/caro amigo/amico`,
  office: `bank, fbi/interpol, united nations, imf, federal, ministry, barrister, western union, lottery, helpdesk/help-desk, billing, support/security team, compensation`,
  /** Mail that passes fraud on, or asks about it. */
  forwarding: `forwarded/original message, weitergeleitete/ursprüngliche nachricht, message transféré/d-origine, mensaje reenviado, mensagem encaminhada,
    messaggio inoltrato, doorgestuurd bericht, return path, with esmtp/esmtps/smtp id`,
} as const;

export type Topic = keyof typeof vocabulary;
